package expr

import (
	"slices"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

func (p *parser) condition() *Condition { return &Condition{p.disjunction()} }

func (p *parser) disjunction() *node { return p.chain(opOr, (*parser).conjunction) }

func (p *parser) conjunction() *node { return p.chain(opAnd, (*parser).negation) }

// chain parses: element { op element }.
func (p *parser) chain(op operator, element func(*parser) *node) *node {
	n := element(p)
	for p.accept(string(op)) {
		n = p.operation(op, n, element(p))
	}
	return n
}

func (p *parser) negation() *node {
	if p.accept("NOT") {
		return p.operation(opNot, p.negation())
	}
	return p.comparison()
}

// comparison parses a comparison, a function call, or a condition in parentheses.
//
// A parenthesis can open a condition or an operand, as in "(a) = :v". To need no backtracking, an
// operand that is alone in parentheses is passed up to the comparison outside them.
func (p *parser) comparison() *node {
	afterParenthesis := p.previous.text == "("
	left := p.conditionOrOperand()
	switch op := operator(p.token.text); {
	case mirrored[op] != "":
		p.advance()
		return p.operation(op, p.asOperand(left), p.operand())
	case p.accept("BETWEEN"):
		low := p.operand()
		p.expect("AND")
		return p.operation(op, p.asOperand(left), low, p.operand())
	case p.accept("IN"):
		return p.operation(op, slices.Insert(p.arguments((*parser).operand), 0, p.asOperand(left))...)
	case !left.isOperand(), afterParenthesis && p.token.text == ")":
	case left.op == opSize:
		p.rejectMisuse(left)
	default:
		p.syntaxError()
	}
	return left
}

func (p *parser) conditionOrOperand() *node {
	return p.primary((*parser).disjunction, (*parser).operand)
}

func (p *parser) operand() *node { return p.asOperand(p.conditionOrOperand()) }

func (p *parser) asOperand(n *node) *node {
	if !n.isOperand() {
		p.rejectMisuse(n)
	}
	return n
}

func (p *parser) rejectMisuse(n *node) {
	p.reject("The function is not allowed to be used this way in an expression; function: %s", n.op)
}

// projection parses: path, ...
func (p *parser) projection() *Projection {
	projection := &Projection{}
	for more := true; more; more = p.accept(",") {
		p.addPath(&projection.paths, p.path(), 0)
	}
	return projection
}

func (p *parser) addPath(tree *pathTree, target path, action int) {
	if p.err != nil {
		return
	}
	if other, clash := tree.add(target, action); other != nil {
		p.reject("Two document paths %s with each other; must remove or rewrite one of these paths; path one: %s, path two: %s", clash, other, target)
	}
}

// update parses one or more sections: verb action, ...
func (p *parser) update() *Update {
	p.inUpdate = true
	u := &Update{}
	for more := true; more; more = p.token.kind != tokenEnd {
		section := verb(p.token.text)
		if section != verbSet && section != verbRemove && section != verbAdd && section != verbDelete {
			p.syntaxError()
		}
		if slices.ContainsFunc(u.actions, func(a action) bool { return a.verb == section }) {
			p.reject(`The "%s" section can only be used once in an update expression;`, section)
		}
		p.advance()
		for more := true; more; more = p.accept(",") {
			u.actions = append(u.actions, p.action(section))
		}
	}
	for i, a := range u.actions {
		p.addPath(&u.targets, a.target, i)
	}
	return u
}

var spelledTypes = map[attr.Type]string{
	attr.S: "STRING", attr.N: "NUMBER", attr.B: "Binary", attr.M: "MAP", attr.L: "LIST", attr.Null: "NULL", attr.Bool: "BOOLEAN",
}

func (p *parser) action(section verb) action {
	a := action{verb: section, target: p.path()}
	switch section {
	case verbSet:
		p.expect("=")
		a.operand = p.sum()
	case verbAdd, verbDelete:
		a.operand = p.value()
		if t := a.operand.staticType(); !t.IsSet() && (t != attr.N || section == verbDelete) {
			p.reject("Incorrect operand type for operator or function; operator: %s, operand type: %s, typeSet: ALLOWED_FOR_ADD_OPERAND", section, spelledTypes[t])
		}
	}
	return a
}

// sum parses: term [ ("+" | "-") term ].
func (p *parser) sum() *node {
	left := p.term()
	if op := operator(p.token.text); p.accept("+") || p.accept("-") {
		return p.operation(op, left, p.term())
	}
	return left
}

func (p *parser) term() *node { return p.primary((*parser).sum, (*parser).term) }
