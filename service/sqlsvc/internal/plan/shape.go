package plan

import (
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var (
	integer  = value.Type{Kind: value.Integer}
	bigInt   = value.Type{Kind: value.BigInt}
	longText = value.Type{Kind: value.VarChar, Length: value.MaxLength}
)

func (n *Scan) inputs() []*Node          { return nil }
func (n *Table) inputs() []*Node         { return nil }
func (n *Values) inputs() []*Node        { return nil }
func (n *Filter) inputs() []*Node        { return []*Node{&n.Input} }
func (n *Project) inputs() []*Node       { return []*Node{&n.Input} }
func (n *Aggregate) inputs() []*Node     { return []*Node{&n.Input} }
func (n *Stagger) inputs() []*Node       { return []*Node{&n.Input} }
func (n *Sliding) inputs() []*Node       { return []*Node{&n.Input} }
func (n *Sort) inputs() []*Node          { return []*Node{&n.Input} }
func (n *Distinct) inputs() []*Node      { return []*Node{&n.Input} }
func (n *Join) inputs() []*Node          { return []*Node{&n.Left, &n.Right} }
func (n *TopK) inputs() []*Node          { return []*Node{&n.Input} }
func (n *CountDistinct) inputs() []*Node { return []*Node{&n.Input} }
func (n *Hotspots) inputs() []*Node      { return []*Node{&n.Input} }
func (n *GroupRank) inputs() []*Node     { return []*Node{&n.Input} }
func (n *Lookup) inputs() []*Node        { return []*Node{&n.Input, &n.Table} }
func (n *Forest) inputs() []*Node        { return []*Node{&n.Input} }

func (n *Union) inputs() (slots []*Node) {
	for i := range n.Branches {
		slots = append(slots, &n.Branches[i])
	}
	return slots
}

func (n *Scan) Types() []value.Type          { return columnTypes(n.Columns) }
func (n *Table) Types() []value.Type         { return columnTypes(n.Columns) }
func (n *Values) Types() []value.Type        { return columnTypes(n.Columns) }
func (n *Filter) Types() []value.Type        { return n.Input.Types() }
func (n *Project) Types() []value.Type       { return exprTypes(n.Exprs) }
func (n *Union) Types() []value.Type         { return n.Branches[0].Types() }
func (n *Aggregate) Types() []value.Type     { return withCalls(exprTypes(n.Keys), n.Calls) }
func (n *Stagger) Types() []value.Type       { return withCalls(exprTypes(n.Keys), n.Calls) }
func (n *Sliding) Types() []value.Type       { return withCalls(n.Input.Types(), n.Calls) }
func (n *Sort) Types() []value.Type          { return n.Input.Types() }
func (n *Distinct) Types() []value.Type      { return n.Input.Types() }
func (n *Join) Types() []value.Type          { return append(n.Left.Types(), n.Right.Types()...) }
func (n *TopK) Types() []value.Type          { return []value.Type{n.Input.Types()[n.Column], bigInt} }
func (n *CountDistinct) Types() []value.Type { return []value.Type{bigInt} }
func (n *Hotspots) Types() []value.Type      { return append(n.Input.Types(), longText) }
func (n *GroupRank) Types() []value.Type     { return append(n.Input.Types(), integer) }

func (n *Lookup) Types() []value.Type {
	if n.Kind == Exists {
		return append(n.Input.Types(), value.Type{Kind: value.Boolean})
	}
	return append(n.Input.Types(), n.Table.Types()...)
}

func (n *Forest) Types() []value.Type {
	types := append(n.Input.Types(), value.Type{Kind: value.Double})
	if n.Explain {
		types = append(types, longText)
	}
	return types
}

func columnTypes(columns []value.Column) []value.Type {
	return lists.Map(columns, func(c value.Column) value.Type { return c.Type })
}

func exprTypes(exprs []*expr.Expr) []value.Type {
	return lists.Map(exprs, func(e *expr.Expr) value.Type { return e.Type })
}

func withCalls(types []value.Type, calls []Call) []value.Type {
	for _, c := range calls {
		types = append(types, c.Type)
	}
	return types
}

// Walk calls visit for n and every node below it, parents first.
func Walk(n Node, visit func(Node)) {
	visit(n)
	for _, input := range n.inputs() {
		Walk(*input, visit)
	}
}
