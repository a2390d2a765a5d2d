package syntax

import "slices"

func (p *parser) query() *Query {
	p.enter()
	defer p.leave()
	first := p.peek()
	if p.accept("WITH") {
		outer := len(p.named)
		defer func() { p.named = p.named[:outer] }()
		p.with()
	}
	q := &Query{Terms: []Term{p.term()}}
	for p.accept("UNION", "ALL") {
		q.Terms = append(q.Terms, p.term())
	}
	if p.atAny("UNION", "INTERSECT", "EXCEPT") {
		panic(Errorf(p.peek(), "%s is not supported; the only set operator on streams is UNION ALL", p.peek()))
	}
	q.OrderBy = p.orderBy()
	if p.atAny("LIMIT", "FETCH", "OFFSET") {
		panic(Errorf(p.peek(), "%s is not supported; for the top rows of a window, use TOP_K_ITEMS_TUMBLING or GROUP_RANK", p.peek()))
	}
	q.Span = p.since(first)
	return q
}

// with parses the entries of WITH. Each later use of their names becomes a sub-query.
func (p *parser) with() {
	if p.at("RECURSIVE") {
		panic(Errorf(p.peek(), "WITH RECURSIVE is not supported"))
	}
	for more := true; more; more = p.accept(",") {
		s := Source{Alias: p.name()}
		if p.at("(") {
			s.Columns = parenthesizedList(p, p.name)
		}
		p.expect("AS")
		s.Query = p.subquery()
		p.named = append(p.named, s)
	}
}

// atSubquery reports whether a parenthesized query comes next, as opposed to a parenthesized join
// or expression that merely starts with one.
func (p *parser) atSubquery() bool {
	for offset := 1; p.at("(") && offset <= MaxNesting; offset++ {
		t := p.peekAt(offset)
		if !t.is("(") {
			after := p.peekAt(offset + 1)
			return t.is("SELECT") || t.is("WITH") || t.is("VALUES") && !after.is(",") && !after.is(")")
		}
		if after := p.tokens[t.closing+1]; t.closing > 0 && !after.is(")") && !after.is("UNION") && !after.is("ORDER") {
			break
		}
	}
	return false
}

func (p *parser) subquery() *Query {
	p.expect("(")
	q := p.query()
	p.expect(")")
	return q
}

func (p *parser) term() Term {
	first := p.peek()
	switch {
	case p.at("("):
		return p.subquery()
	case p.accept("VALUES"):
		rows := list(p, p.valuesRow)
		return &Values{Span: p.since(first), Rows: rows}
	}
	return p.selectTerm()
}

func (p *parser) valuesRow() *Row {
	p.accept("ROW")
	e := p.expr()
	if row, ok := e.(*Row); ok {
		return row
	}
	return &Row{Span: e.Location(), Items: []Expr{e}}
}

func (p *parser) selectTerm() *Select {
	first := p.peek()
	p.expect("SELECT")
	streaming := p.accept("STREAM")
	s := &Select{Distinct: p.acceptAny("ALL", "DISTINCT") == "DISTINCT"}
	if !streaming {
		p.accept("STREAM")
	}
	s.Items = list(p, p.item)
	if !p.accept("FROM") {
		panic(p.expected("',' or FROM"))
	}
	s.From = p.joins()
	for p.accept(",") {
		right := p.joins()
		s.From = &Join{Span: p.since(s.From), Left: s.From, Right: right}
	}
	if p.accept("WHERE") {
		s.Where = p.expr()
	}
	if s.GroupBy = p.keys("GROUP"); s.GroupBy == nil && p.accept("WINDOWED") {
		p.expect("BY", "STAGGER", "(")
		s.GroupBy = p.keys("PARTITION")
		p.expect("RANGE")
		s.Stagger = p.expr()
		p.expect(")")
	}
	if p.accept("HAVING") {
		s.Having = p.expr()
	}
	for p.accept("WINDOW") {
		s.Windows = append(s.Windows, list(p, p.namedWindow)...)
	}
	if p.atAny("WHERE", "GROUP", "WINDOWED", "HAVING") {
		panic(Errorf(p.peek(), "%s is out of place; the order is FROM, WHERE, either GROUP BY or WINDOWED BY, HAVING, WINDOW, ORDER BY", p.peek()))
	}
	s.Span = p.since(first)
	return s
}

// keys parses an optional GROUP BY or PARTITION BY, whose terms may be listed in parentheses.
func (p *parser) keys(keyword string) (keys []Expr) {
	if !p.accept(keyword) {
		return nil
	}
	p.expect("BY")
	for _, key := range list(p, p.expr) {
		if row, ok := key.(*Row); ok {
			keys = append(keys, row.Items...)
		} else {
			keys = append(keys, key)
		}
	}
	return keys
}

func (p *parser) orderBy() []OrderKey {
	if !p.accept("ORDER") {
		return nil
	}
	p.expect("BY")
	return list(p, func() OrderKey {
		key := OrderKey{Expr: p.expr(), Descending: p.acceptAny("ASC", "DESC") == "DESC"}
		if p.accept("NULLS", "FIRST") {
			key.NullsHigh = key.Descending
		} else if p.accept("NULLS", "LAST") {
			key.NullsHigh = !key.Descending
		}
		return key
	})
}

func (p *parser) item() Item {
	if p.at("*") {
		return Item{Expr: &Star{Span: p.next().Span}}
	}
	e := p.expr()
	if _, star := e.(*Star); star {
		return Item{Expr: e}
	}
	return Item{Expr: e, Alias: p.alias()}
}

func (p *parser) alias() Name {
	startsClause := p.atAny("WINDOW", "LIMIT", "FETCH") || p.at("WINDOWED", "BY")
	if p.accept("AS") || p.atName() && !startsClause {
		return p.name()
	}
	return Name{}
}

func (p *parser) joins() From {
	left := p.source()
	for p.atAny("NATURAL", "INNER", "CROSS", "LEFT", "RIGHT", "FULL", "JOIN") {
		join := &Join{Left: left, Natural: p.accept("NATURAL")}
		kind := p.acceptAny("INNER", "CROSS", "LEFT", "RIGHT", "FULL")
		join.KeepsLeft, join.KeepsRight = kind == "LEFT" || kind == "FULL", kind == "RIGHT" || kind == "FULL"
		if join.KeepsLeft || join.KeepsRight {
			p.accept("OUTER")
		}
		p.expect("JOIN")
		join.Right = p.source()
		switch {
		case join.Natural && p.atAny("ON", "USING"):
			panic(Errorf(p.peek(), "a NATURAL JOIN cannot have %s", p.peek()))
		case p.accept("ON"):
			join.On = p.expr()
		case p.accept("USING"):
			join.Using = parenthesizedList(p, p.name)
		}
		join.Span = p.since(left)
		left = join
	}
	return left
}

func (p *parser) source() From {
	first := p.peek()
	s := &Source{}
	switch {
	case p.atSubquery():
		s.Query = p.subquery()
	case p.accept("("):
		p.enter()
		defer p.leave()
		inner := p.joins()
		p.expect(")")
		return inner
	case p.accept("TABLE", "("), p.accept("STREAM", "("):
		s.Name = p.name()
		p.expect("(", "CURSOR")
		s.Query = p.subquery()
		if p.accept(",") {
			s.Args = list(p, p.expr)
		}
		p.expect(")", ")")
	case p.at("UNNEST", "("), p.at("LATERAL", "("), p.at("LATERAL", "TABLE"):
		panic(Errorf(first, "%s is not supported", first))
	default:
		*s = p.namedSource()
	}
	s.Over = p.over()
	if alias := p.alias(); alias.Text != "" {
		if s.Alias = alias; p.at("(") {
			s.Columns = parenthesizedList(p, p.name)
		}
	}
	if s.Over == nil {
		s.Over = p.over()
	}
	s.Span = p.since(first)
	return s
}

func (p *parser) namedSource() Source {
	name := p.name()
	if p.atAny("-", ".") {
		panic(Errorf(p.peek(), "unexpected %s; a name that contains it needs double quotes", p.peek()))
	}
	for _, s := range slices.Backward(p.named) {
		if s.Alias.Text == name.Text {
			return s
		}
	}
	p.sources = append(p.sources, name)
	return Source{Name: name}
}

func (p *parser) namedWindow() NamedWindow {
	name := p.name()
	p.expect("AS")
	return NamedWindow{Name: name, Window: p.window()}
}

func (p *parser) over() *Window {
	if !p.accept("OVER") {
		return nil
	}
	if p.at("(") {
		return p.window()
	}
	name := p.name()
	return &Window{Span: name.Span, Base: name}
}

func (p *parser) window() *Window {
	first := p.peek()
	p.expect("(")
	w := &Window{}
	if p.atName() && !p.atAny("PARTITION", "ROWS", "RANGE") {
		w.Base = p.name()
	}
	w.Partition = p.keys("PARTITION")
	w.OrderBy = p.orderBy()
	if p.atAny("ROWS", "RANGE") {
		w.Frame = p.frame()
	}
	p.expect(")")
	w.Span = p.since(first)
	return w
}

func (p *parser) frame() *Frame {
	f := &Frame{Rows: p.next().is("ROWS")}
	between := p.accept("BETWEEN")
	switch {
	case p.accept("CURRENT", "ROW"):
	case p.accept("UNBOUNDED"):
		p.expect("PRECEDING")
		f.Unbounded = true
	default:
		if size := p.nested(p.sum); !between && p.accept("FOLLOWING") {
			f.Following = size
		} else {
			p.expect("PRECEDING")
			f.Preceding = size
		}
	}
	if between {
		p.expect("AND")
		f.Following = p.frameEnd()
	}
	return f
}

// frameEnd returns how far a frame extends beyond the current row, or nil.
func (p *parser) frameEnd() Expr {
	first := p.peek()
	if p.accept("CURRENT", "ROW") {
		return nil
	}
	size, direction := p.nested(p.sum), p.acceptAny("PRECEDING", "FOLLOWING")
	switch {
	case direction != "" && isZero(size):
		return nil
	case direction != "FOLLOWING" || first.is("UNBOUNDED"):
		panic(Errorf(p.since(first), "a window must end at CURRENT ROW"))
	}
	return size
}

func isZero(e Expr) bool {
	switch e := e.(type) {
	case *Number:
		return e.Text == "0"
	case *Literal:
		return e.Text == "0"
	}
	return false
}
