package expr

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// Condition is the condition of a write or the filter of a read. A nil Condition always holds.
type Condition struct{ root *node }

// Match reports whether the condition holds. A nil item is treated as one without attributes.
func (c *Condition) Match(item attr.Item) bool {
	return c == nil || c.root.holds(&document{attributes: item})
}

// Attributes returns the top-level attributes that the condition reads. Names may repeat.
func (c *Condition) Attributes() []string {
	if c == nil {
		return nil
	}
	return c.root.appendAttributes(nil)
}

func (n *node) holds(item *document) bool {
	switch n.op {
	case opAnd:
		return n.args[0].holds(item) && n.args[1].holds(item)
	case opOr:
		return n.args[0].holds(item) || n.args[1].holds(item)
	case opNot:
		return !n.args[0].holds(item)
	}
	left := n.args[0].read(item)
	switch n.op {
	case opExists:
		return left.Exists()
	case opNotExists:
		return !left.Exists()
	case opBetween:
		return opGreaterEqual.relates(left, n.args[1].read(item)) && opLessEqual.relates(left, n.args[2].read(item))
	case opContains:
		return item.contains(left, n.args[1].read(item))
	case opIn:
		return slices.ContainsFunc(n.args[1:], func(arg *node) bool { return opEqual.relates(left, arg.read(item)) })
	}
	return n.op.relates(left, n.args[1].read(item))
}

// relates evaluates a binary operator. With an absent operand, only <> holds.
func (op operator) relates(a, b attr.Value) bool {
	if !a.Exists() || !b.Exists() {
		return op == opNotEqual
	}
	switch op {
	case opEqual:
		return a == b
	case opNotEqual:
		return a != b
	case opType:
		return b == attr.String(a.Type().String())
	case opBeginsWith:
		return bothStringsOrBinaries(a, b) && strings.HasPrefix(a.Text(), b.Text())
	}
	switch order, ok := attr.Compare(a, b); {
	case !ok:
		return false
	case order < 0:
		return op == opLess || op == opLessEqual
	case order > 0:
		return op == opGreater || op == opGreaterEqual
	}
	return op == opLessEqual || op == opGreaterEqual
}

func bothStringsOrBinaries(a, b attr.Value) bool {
	return a.Type() == b.Type() && (a.Type() == attr.S || a.Type() == attr.B)
}

func (d *document) contains(whole, part attr.Value) bool {
	if bothStringsOrBinaries(whole, part) {
		return strings.Contains(whole.Text(), part.Text())
	}
	return d.finder.Contains(whole, part)
}

// read returns the value of a path, a constant or size().
func (n *node) read(item *document) attr.Value {
	switch n.op {
	case opPath:
		return n.path.get(item)
	case opSize:
		return item.size(n.args[0].read(item))
	}
	return n.value
}

// size implements the function of that name, which measures strings in UTF-16 code units.
func (d *document) size(v attr.Value) attr.Value {
	switch v.Type() {
	case attr.None, attr.N, attr.Null, attr.Bool:
		return attr.Value{}
	case attr.B:
		return attr.Int(int64(v.Size()))
	}
	return attr.Int(int64(d.finder.Length(v)))
}
