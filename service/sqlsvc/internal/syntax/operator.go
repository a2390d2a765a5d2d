package syntax

// The functions below are the levels of precedence, from the lowest to the highest.

func (p *parser) expr() Expr        { return p.nested(p.disjunction) }
func (p *parser) disjunction() Expr { return p.connective("OR", p.conjunction) }
func (p *parser) conjunction() Expr { return p.connective("AND", p.negation) }

func (p *parser) negation() Expr {
	if first := p.peek(); p.accept("NOT") {
		return p.operation(first, "NOT", p.nested(p.negation))
	}
	return p.test()
}

func (p *parser) test() Expr {
	first, e := p.peek(), p.comparison()
	for p.accept("IS") {
		negated := p.accept("NOT")
		switch {
		case p.atAny("NULL", "TRUE", "FALSE", "UNKNOWN"):
			e = p.operation(first, "IS "+p.next().text, e)
		case p.accept("DISTINCT", "FROM"):
			e = p.operation(first, "IS DISTINCT FROM", e, p.comparison())
		default:
			panic(p.expected("NULL, TRUE, FALSE, UNKNOWN or DISTINCT FROM"))
		}
		if negated {
			e = p.operation(first, "NOT", e)
		}
	}
	return e
}

func (p *parser) comparison() Expr {
	first, e := p.peek(), p.sum()
	for {
		switch {
		case p.atAny("=", "<>", "!=", "<", "<=", ">", ">="):
			e = p.operation(first, p.next().text, e, p.sum())
		case p.accept("NOT"):
			e = p.operation(first, "NOT", p.predicate(first, e))
		case p.atAny("BETWEEN", "IN", "LIKE"), p.at("SIMILAR", "TO"):
			e = p.predicate(first, e)
		default:
			return p.periodPredicate(e)
		}
	}
}

func (p *parser) sum() Expr     { return p.leftAssociative(p.product, "+", "-", "||") }
func (p *parser) product() Expr { return p.leftAssociative(p.signed, "*", "/") }

func (p *parser) signed() Expr {
	first := p.peek()
	if sign := p.acceptAny("+", "-"); sign != "" {
		// The smallest BIGINT has no positive counterpart to negate.
		if t := p.peek(); sign == "-" && t.kind == numberToken && t.text == "9223372036854775808" {
			p.next()
			return &Number{Span: p.since(first), Text: sign + t.text}
		}
		return p.operation(first, sign, p.nested(p.signed))
	}
	e := p.primary()
	for p.accept(".") {
		name := p.nameOrKeyword()
		e = &Field{Span: p.since(first), Record: e, Name: name}
	}
	return e
}

func (p *parser) nested(parse func() Expr) Expr {
	p.enter()
	defer p.leave()
	return parse()
}

func (p *parser) operation(first Node, op string, args ...Expr) *Operation {
	return &Operation{Span: p.since(first), Op: op, Args: args}
}

func (p *parser) connective(op string, operand func() Expr) Expr {
	first, e := p.peek(), operand()
	if !p.at(op) {
		return e
	}
	args := []Expr{e}
	for p.accept(op) {
		args = append(args, operand())
	}
	return p.operation(first, op, args...)
}

func (p *parser) leftAssociative(operand func() Expr, ops ...string) Expr {
	first, e := p.peek(), operand()
	for p.atAny(ops...) {
		e = p.operation(first, p.next().text, e, operand())
	}
	return e
}

// predicate parses the comparisons that NOT can precede.
func (p *parser) predicate(first token, left Expr) Expr {
	switch {
	case p.accept("BETWEEN"):
		op := "BETWEEN"
		if p.acceptAny("SYMMETRIC", "ASYMMETRIC") == "SYMMETRIC" {
			op = "BETWEEN SYMMETRIC"
		}
		low := p.sum()
		p.expect("AND")
		return p.operation(first, op, left, low, p.sum())
	case p.accept("IN"):
		if p.atSubquery() {
			query := p.subquery()
			return &Subquery{Span: p.since(first), Operand: left, Query: query}
		}
		return p.operation(first, "IN", append([]Expr{left}, parenthesizedList(p, p.expr)...)...)
	case p.accept("LIKE"):
		return p.patternMatch(first, "LIKE", left)
	case p.accept("SIMILAR", "TO"):
		return p.patternMatch(first, "SIMILAR TO", left)
	}
	panic(p.expected("BETWEEN, IN, LIKE or SIMILAR TO"))
}

func (p *parser) patternMatch(first token, op string, left Expr) Expr {
	args := []Expr{left, p.sum()}
	if p.accept("ESCAPE") {
		args = append(args, p.sum())
	}
	return p.operation(first, op, args...)
}

// periodPredicate parses what may follow "(start, end)". It returns any other expression unchanged.
func (p *parser) periodPredicate(left Expr) Expr {
	period, ok := left.(*Row)
	if !ok || len(period.Items) != 2 {
		return left
	}
	modifier := p.acceptAny("STRICTLY", "IMMEDIATELY")
	op := p.acceptAny("EQUALS", "CONTAINS", "OVERLAPS", "PRECEDES", "SUCCEEDS", "LEADS", "LAGS")
	switch {
	case op == "" && modifier == "":
		return left
	case op == "":
		panic(p.expected("a period operator such as PRECEDES"))
	case modifier != "":
		op = modifier + " " + op
	}
	right := []Expr{p.sum()}
	if row, ok := right[0].(*Row); ok {
		right = row.Items
	}
	return p.operation(left, op, append(period.Items, right...)...)
}
