package expr

import (
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

const (
	maxInOperands = 100
	maxOperators  = 300
)

var functions = map[operator]struct {
	operands  int
	needsPath bool // as the first operand
	inUpdate  bool // otherwise it belongs in conditions
}{
	opExists:      {operands: 1, needsPath: true},
	opNotExists:   {operands: 1, needsPath: true},
	opType:        {operands: 2},
	opBeginsWith:  {operands: 2},
	opContains:    {operands: 2},
	opSize:        {operands: 1},
	opIfNotExists: {operands: 2, needsPath: true, inUpdate: true},
	opListAppend:  {operands: 2, inUpdate: true},
}

// call is like operation for a function, whose name and signature it checks first.
func (p *parser) call(name operator, args []*node) *node {
	switch f, known := functions[name]; {
	case !known:
		p.reject("Invalid function name; function: %s", name)
	case p.inUpdate && !f.inUpdate:
		p.reject("The function is not allowed in an update expression; function: %s", name)
	case !p.inUpdate && f.inUpdate:
		p.reject("The function is not allowed in a condition expression; function: %s", name)
	case len(args) != f.operands:
		p.reject("Incorrect number of operands for operator or function; operator or function: %s, number of operands: %d", name, len(args))
	case f.needsPath && args[0].op != opPath:
		p.reject("Operator or function requires a document path; operator or function: %s", name)
	}
	return p.operation(name, args...)
}

// operation returns a node after checking what is known about its operands without an item.
func (p *parser) operation(op operator, args ...*node) *node {
	p.operators++
	if p.err == nil {
		p.checkOperands(op, args)
	}
	return newNode(op, args...)
}

func (p *parser) checkOperands(op operator, args []*node) {
	repeatsFirst := func(n *node) bool { return n.op == opPath && slices.Equal(n.path, args[0].path) }
	if !p.inUpdate && slices.ContainsFunc(args[1:], repeatsFirst) {
		p.reject("The first operand must be distinct from the remaining operands for this operator or function; operator: %s, first operand: %s", op, args[0].path)
	}
	switch op {
	case opLess, opLessEqual, opGreater, opGreaterEqual:
		p.checkTypes(op, args, attr.S, attr.N, attr.B)
	case opBetween:
		p.checkTypes(op, args, attr.S, attr.N, attr.B)
		p.checkBounds(args[1].value, args[2].value)
	case opIn:
		if n := len(args) - 1; n > maxInOperands {
			p.reject("The IN operator is provided with too many operands; number of operands: %d", n)
		}
	case opBeginsWith:
		p.checkTypes(op, args, attr.S, attr.B)
	case opSize:
		p.checkTypes(op, args, attr.S, attr.B, attr.SS, attr.NS, attr.BS, attr.M, attr.L)
	case opType:
		p.checkTypes(op, args[1:], attr.S)
		if args[1].op != opValue {
			p.reject("Operator or function requires an expression attribute value; operator or function: %s", op)
		} else if _, ok := attr.ParseType(args[1].value.Text()); !ok {
			p.reject("Invalid attribute type name found; type: %s, valid types: {B,NULL,SS,BOOL,L,BS,N,NS,S,M}", args[1].value.Text())
		}
	case opPlus, opMinus:
		p.checkTypes(op, args, attr.N)
	case opListAppend:
		p.checkTypes(op, args, attr.L)
	}
}

func (p *parser) checkTypes(op operator, args []*node, allowed ...attr.Type) {
	for _, arg := range args {
		if t := arg.staticType(); t != attr.None && !slices.Contains(allowed, t) {
			p.reject("Incorrect operand type for operator or function; operator or function: %s, operand type: %s", op, t)
		}
	}
}

func (p *parser) checkBounds(low, high attr.Value) {
	const format = "The BETWEEN operator requires %s; lower bound operand: %s, upper bound operand: %s"
	switch order, ok := attr.Compare(low, high); {
	case !low.Exists() || !high.Exists():
	case !ok:
		p.reject(format, "same data type for lower and upper bounds", describe(low), describe(high))
	case order > 0:
		p.reject(format, "upper bound to be greater than or equal to lower bound", describe(low), describe(high))
	}
}

func describe(v attr.Value) string {
	text := v.Text()
	if v.Type() == attr.B {
		text = base64.StdEncoding.EncodeToString([]byte(text))
	}
	return fmt.Sprintf("AttributeValue: {%s:%s}", v.Type(), text)
}
