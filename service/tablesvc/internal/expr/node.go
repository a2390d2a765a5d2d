package expr

import "github.com/runnel-io/runnel/service/tablesvc/internal/attr"

// operator is the kind of a node, spelled as in an expression.
type operator string

const (
	// Leaves. No token has these spellings.
	opPath  operator = "<path>"
	opValue operator = "<value>"

	opAnd operator = "AND"
	opOr  operator = "OR"
	opNot operator = "NOT"

	opEqual        operator = "="
	opNotEqual     operator = "<>"
	opLess         operator = "<"
	opLessEqual    operator = "<="
	opGreater      operator = ">"
	opGreaterEqual operator = ">="
	opBetween      operator = "BETWEEN"
	opIn           operator = "IN"

	opExists     operator = "attribute_exists"
	opNotExists  operator = "attribute_not_exists"
	opType       operator = "attribute_type"
	opBeginsWith operator = "begins_with"
	opContains   operator = "contains"
	opSize       operator = "size"

	opPlus        operator = "+"
	opMinus       operator = "-"
	opIfNotExists operator = "if_not_exists"
	opListAppend  operator = "list_append"
)

// mirrored maps each comparator to the one that means the same when the operands are swapped.
var mirrored = map[operator]operator{
	opEqual: opEqual, opNotEqual: opNotEqual,
	opLess: opGreater, opLessEqual: opGreaterEqual,
	opGreater: opLess, opGreaterEqual: opLessEqual,
}

// node is a condition or an operand.
type node struct {
	op            operator
	args          []*node
	path          path       // of opPath
	value         attr.Value // of opValue
	parenthesized bool
}

func newNode(op operator, args ...*node) *node { return &node{op: op, args: args} }

func valueNode(v attr.Value) *node { return &node{op: opValue, value: v} }

// isOperand reports whether a node of a condition yields a value rather than true or false.
func (n *node) isOperand() bool { return n.op == opPath || n.op == opValue || n.op == opSize }

// staticType returns the type of an operand, or attr.None if it depends on the item.
func (n *node) staticType() attr.Type {
	switch n.op {
	case opSize, opPlus, opMinus:
		return attr.N
	case opListAppend:
		return attr.L
	}
	return n.value.Type()
}

func (n *node) appendAttributes(names []string) []string {
	if n.op == opPath {
		return append(names, n.path[0].name)
	}
	for _, arg := range n.args {
		names = arg.appendAttributes(names)
	}
	return names
}
