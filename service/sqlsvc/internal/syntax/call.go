package syntax

func (p *parser) call() Expr {
	name := p.nameOrKeyword()
	if !name.Quoted {
		if e := p.specialCall(name); e != nil {
			return e
		}
	}
	p.expect("(")
	call := &Call{Name: name}
	if p.at("*") {
		call.Args = []Expr{&Star{Span: p.next().Span}}
	} else if !p.at(")") {
		call.Distinct = p.acceptAny("ALL", "DISTINCT") == "DISTINCT"
		call.Args = list(p, p.expr)
		p.nullTreatment(call)
	}
	if !p.accept(")") {
		panic(p.expected("',' or ')'"))
	}
	// After any other function, FROM starts the FROM clause, and a stream may be named LAST.
	if name.Text == "NTH_VALUE" && !p.accept("FROM", "FIRST") {
		call.FromLast = p.accept("FROM", "LAST")
	}
	p.nullTreatment(call)
	if p.accept("FILTER", "(") {
		p.expect("WHERE")
		call.Filter = p.expr()
		p.expect(")")
	}
	call.Over = p.over()
	call.Span = p.since(name)
	return call
}

func (p *parser) nullTreatment(call *Call) {
	if !p.accept("RESPECT", "NULLS") && p.accept("IGNORE", "NULLS") {
		call.IgnoreNulls = true
	}
}

// specialCall parses the arguments of a function that has its own grammar, or returns nil.
func (p *parser) specialCall(name Name) Expr {
	var arguments func(*Operation)
	switch name.Text {
	case "CAST":
		return p.cast(name)
	case "EXISTS":
		query := p.subquery()
		return &Subquery{Span: p.since(name), Query: query}
	case "PERIOD":
		return p.parenthesized()
	case "FLOOR", "CEIL", "CEILING":
		arguments = p.roundingArguments
	case "EXTRACT":
		arguments = p.extractArguments
	case "STEP":
		arguments = p.stepArguments
	case "POSITION":
		arguments = p.positionArguments
	case "SUBSTRING":
		arguments = p.substringArguments
	case "OVERLAY":
		arguments = p.overlayArguments
	case "TRIM":
		arguments = p.trimArguments
	default:
		return nil
	}
	e := &Operation{Op: name.Text}
	p.expect("(")
	arguments(e)
	p.expect(")")
	e.Span = p.since(name)
	return e
}

func (p *parser) cast(name Name) Expr {
	p.expect("(")
	operand := p.expr()
	p.expect("AS")
	t := p.dataType()
	p.expect(")")
	return &Cast{Span: p.since(name), Operand: operand, Type: t}
}

// argumentAfter parses an argument after its keyword, for which a comma may stand.
func (p *parser) argumentAfter(keyword string) Expr {
	if !p.accept(",") {
		p.expect(keyword)
	}
	return p.expr()
}

func (p *parser) roundingArguments(e *Operation) {
	outer := p.roundingEnd
	p.roundingEnd = p.tokens[p.index-1].closing
	e.Args = []Expr{p.expr()}
	p.roundingEnd = outer
	if p.accept("TO") {
		e.Unit = p.unit()
	}
}

func (p *parser) extractArguments(e *Operation) {
	e.Unit = p.unit()
	e.Args = []Expr{p.argumentAfter("FROM")}
}

func (p *parser) stepArguments(e *Operation) { e.Args = []Expr{p.expr(), p.argumentAfter("BY")} }

func (p *parser) positionArguments(e *Operation) {
	e.Args = []Expr{p.nested(p.sum), p.argumentAfter("IN")}
}

func (p *parser) substringArguments(e *Operation) {
	e.Args = []Expr{p.expr()}
	if p.accept("SIMILAR") {
		e.Args = append(e.Args, p.expr(), p.argumentAfter("ESCAPE"))
		return
	}
	p.rangeArguments(e)
}

func (p *parser) overlayArguments(e *Operation) {
	e.Args = []Expr{p.expr(), p.argumentAfter("PLACING")}
	p.rangeArguments(e)
}

// rangeArguments parses "FROM start [FOR length]".
func (p *parser) rangeArguments(e *Operation) {
	e.Args = append(e.Args, p.argumentAfter("FROM"))
	if p.atAny("FOR", ",") {
		e.Args = append(e.Args, p.argumentAfter("FOR"))
	}
}

// trimArguments puts the text before the character to trim, which is optional.
func (p *parser) trimArguments(e *Operation) {
	if side := p.acceptAny("LEADING", "TRAILING", "BOTH"); side != "" {
		e.Op += " " + side
	}
	if !p.at("FROM") {
		e.Args = []Expr{p.expr()}
	}
	if p.accept("FROM") {
		e.Args = append([]Expr{p.expr()}, e.Args...)
	}
}
