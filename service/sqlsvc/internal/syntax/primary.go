package syntax

import (
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func (p *parser) primary() Expr {
	if literal := p.literal(); literal != nil {
		return literal
	}
	switch {
	case p.atSubquery():
		panic(Errorf(p.peekAt(1), "a sub-query cannot be used as a value; join it in FROM"))
	case p.at("("):
		return p.parenthesized()
	case p.at("CASE"):
		return p.caseExpr()
	case p.peekAt(1).is("(") && (p.atName() || p.atAny("LEFT", "RIGHT")):
		return p.call()
	case p.atName():
		return p.reference()
	}
	panic(p.expected("an expression"))
}

// literal parses a literal, or returns nil.
func (p *parser) literal() Expr {
	first, second := p.peek(), p.peekAt(1)
	var kind value.Kind
	var text string
	switch {
	case first.kind == numberToken:
		return &Number{Span: first.Span, Text: p.next().text}
	case first.kind == stringToken:
		kind, text = value.VarChar, p.text()
	case first.kind == unicodeToken:
		kind, text = value.VarChar, p.unicodeText()
	case first.kind == binaryToken:
		kind, text = value.VarBinary, p.next().text
	case p.accept("NULL"):
	case p.atAny("TRUE", "FALSE", "UNKNOWN"):
		kind, text = value.Boolean, p.next().text
	case p.atAny("DATE", "TIME", "TIMESTAMP") && second.kind == stringToken:
		kind = typeKinds[p.next().text]
		text = p.text()
	case p.at("INTERVAL") && (second.kind == stringToken || second.kind == numberToken || p.peekAt(2).kind == stringToken && (second.is("+") || second.is("-"))):
		return p.interval()
	default:
		return nil
	}
	return &Literal{Span: p.since(first), Type: value.Type{Kind: kind}, Text: text}
}

func (p *parser) unicodeText() string {
	first := p.next()
	text, escape := p.continued(first), `\`
	if p.accept("UESCAPE") {
		if escape = p.text(); utf8.RuneCountInString(escape) != 1 {
			panic(Errorf(p.since(first), "UESCAPE needs exactly one character"))
		}
	}
	return unescapeUnicode(p.since(first), text, escape)
}

func (p *parser) interval() Expr {
	first := p.next()
	sign := p.acceptAny("+", "-")
	literal := &Literal{Text: p.next().text, Type: p.qualifier()}
	literal.Span = p.since(first)
	if sign == "-" {
		return p.operation(first, sign, literal)
	}
	return literal
}

func (p *parser) parenthesized() Expr {
	first := p.peek()
	items := parenthesizedList(p, p.expr)
	if len(items) > 1 {
		return &Row{Span: p.since(first), Items: items}
	}
	// A unit in the plural is an alias here: "(finish - start) seconds".
	unit := unitOf(p.peek())
	if e, ok := items[0].(*Operation); ok && e.Op == "-" && len(e.Args) == 2 && unit != 0 && p.at(unit.String()) {
		t := p.qualifier()
		return &TimeDiff{Span: p.since(first), Left: e.Args[0], Right: e.Args[1], Type: t}
	}
	return items[0]
}

func (p *parser) reference() Expr {
	parts := []Name{p.name()}
	for p.accept(".") {
		if p.accept("*") {
			return &Star{Span: p.since(parts[0]), Parts: parts}
		}
		parts = append(parts, p.nameOrKeyword())
	}
	return &Reference{Span: p.since(parts[0]), Parts: parts}
}

func (p *parser) caseExpr() Expr {
	first := p.next()
	e := &Case{}
	if !p.at("WHEN") {
		e.Operand = p.expr()
	}
	for len(e.Whens) == 0 || p.at("WHEN") {
		p.expect("WHEN")
		e.Whens = append(e.Whens, p.expr())
		for e.Operand != nil && p.accept(",") {
			e.Whens = append(e.Whens, p.expr())
		}
		p.expect("THEN")
		for result := p.expr(); len(e.Thens) < len(e.Whens); {
			e.Thens = append(e.Thens, result)
		}
	}
	if p.accept("ELSE") {
		e.Else = p.expr()
	}
	p.expect("END")
	e.Span = p.since(first)
	return e
}
