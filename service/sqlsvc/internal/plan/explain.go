package plan

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Explain describes a tree completely, with one line for each node and its inputs indented below.
// Fingerprints are hashes of this text, so changing it keeps stored checkpoints from resuming.
func Explain(n Node) string {
	var b strings.Builder
	var write func(Node, int)
	write = func(n Node, depth int) {
		fmt.Fprintf(&b, "%*s%s\n", 2*depth, "", describe(n))
		for _, input := range n.inputs() {
			write(*input, depth+1)
		}
	}
	write(n, 0)
	return b.String()
}

func describe(n Node) string {
	switch n := n.(type) {
	case *Scan:
		return fmt.Sprintf("scan %q", n.Name) + describeColumns(n.Columns)
	case *Table:
		return "table" + describeColumns(n.Columns)
	case *Values:
		rows := make([][]byte, len(n.Rows))
		for i, row := range n.Rows {
			for _, v := range row {
				rows[i] = value.Append(rows[i], v)
			}
		}
		return fmt.Sprintf("values%s %x", describeColumns(n.Columns), rows)
	case *Filter:
		return "filter " + n.Condition.String()
	case *Project:
		return "project" + list("", n.Exprs) + optional("time=", n.Time)
	case *Union:
		return "union"
	case *Aggregate:
		return "aggregate" + list("keys=", n.Keys) + list("calls=", n.Calls) + n.Bucket.describe() + list("order=", n.Order)
	case *Stagger:
		return fmt.Sprintf("stagger %dms", n.RangeMs) + list("keys=", n.Keys) + list("calls=", n.Calls)
	case *Sliding:
		return "sliding " + n.Frame.String() + list("partition=", n.Partition) + list("calls=", n.Calls)
	case *Sort:
		return "sort" + list("", n.Keys) + n.Bucket.describe()
	case *Distinct:
		return "distinct" + list("", n.Keys) + n.Bucket.describe()
	case *Join:
		return fmt.Sprintf("%s join %s, %s", n.Kind, n.LeftFrame, n.RightFrame) + n.describe()
	case *Lookup:
		return n.Kind.String() + " lookup" + n.describe()
	case *TopK:
		return fmt.Sprintf("top %d column=%d %dms", n.K, n.Column, n.WindowMs)
	case *CountDistinct:
		return fmt.Sprintf("count distinct column=%d %dms", n.Column, n.WindowMs)
	case *Forest:
		return fmt.Sprintf("forest%s trees=%d sample=%d decay=%d shingle=%d explain=%t directionality=%t",
			list("", n.Features), n.Trees, n.SampleSize, n.TimeDecay, n.ShingleSize, n.Explain, n.Directionality)
	case *Hotspots:
		return fmt.Sprintf("hotspots%s window=%d radius=%g points=%d", list("", n.Features), n.WindowSize, n.Radius, n.MinPoints)
	case *GroupRank:
		return fmt.Sprintf("rank column=%d descending=%t,%t idle=%dms limit=%d", n.Column, n.Descending, n.OutputDescending, n.MaxIdleMs, n.Limit)
	}
	panic(fmt.Sprintf("plan: unknown node %T", n))
}

func list[T fmt.Stringer](label string, items []T) string {
	texts := lists.Map(items, T.String)
	return flag(len(items) > 0, label+"["+strings.Join(texts, ", ")+"]")
}

func optional(label string, e *expr.Expr) string {
	if e == nil {
		return ""
	}
	return " " + label + e.String()
}

func flag(set bool, text string) string {
	if !set {
		return ""
	}
	return " " + text
}

func describeColumns(columns []value.Column) string {
	texts := lists.Map(columns, func(c value.Column) string { return fmt.Sprintf("%q %s", c.Name, c.Type) })
	return " (" + strings.Join(texts, ", ") + ")"
}

func (b Bucket) describe() string { return list("by-time=", b.ByTime) + list("by-value=", b.ByValue) }

func (m Match) describe() string {
	return list("left=", m.LeftKeys) + list("right=", m.RightKeys) + optional("residual=", m.Residual)
}

func (t TimeTerm) String() string { return t.Expr.String() + flag(t.IncludesEnd, "with end") }
func (k SortKey) String() string  { return k.Expr.String() + flag(k.Descending, "desc") }
func (f Feature) String() string  { return fmt.Sprintf("%q=%d", f.Name, f.Column) }
func (k JoinKind) String() string { return [...]string{"inner", "left", "right", "full", "exists"}[k] }

func (f Frame) String() string {
	switch f.Kind {
	case Range:
		return fmt.Sprintf("%dms", f.Size)
	case Rows:
		return fmt.Sprintf("%d rows", f.Size)
	}
	return "unbounded"
}

func (c Call) String() string {
	return c.Func.String() + flag(c.Distinct, "distinct") + optional("", c.Arg) + flag(c.N != 0, fmt.Sprint("n=", c.N)) +
		optional("default=", c.Default) + flag(c.FromLast, "from last") + flag(c.IgnoreNulls, "ignore nulls")
}
