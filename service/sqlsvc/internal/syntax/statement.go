package syntax

func (p *parser) statement() Statement {
	switch {
	case p.atAny("SELECT", "INSERT"):
		panic(Errorf(p.peek(), "%s must be part of a pump: CREATE PUMP name AS INSERT INTO stream SELECT ...", p.peek()))
	case p.atAny("ALTER", "DROP", "SET", "UPDATE", "DELETE", "MERGE"):
		panic(Errorf(p.peek(), "%s is not supported; the code can only create streams, pumps and functions", p.peek()))
	}
	p.expect("CREATE")
	replace := p.accept("OR")
	if replace {
		p.expect("REPLACE")
	}
	switch {
	case p.accept("STREAM"):
		return p.createStream(Create{p.name(), replace})
	case p.accept("PUMP"):
		return p.createPump(Create{p.name(), replace})
	case p.accept("FUNCTION"):
		return p.createFunction(Create{p.name(), replace})
	case p.atAny("VIEW", "TABLE", "FOREIGN", "SCHEMA"):
		panic(Errorf(p.peek(), "CREATE %s is not supported; create a stream, and a pump that fills it", p.peek()))
	}
	panic(p.expected("STREAM, PUMP or FUNCTION"))
}

func (p *parser) createStream(header Create) *CreateStream {
	s := &CreateStream{Create: header, Columns: parenthesizedList(p, p.columnDef)}
	p.description()
	return s
}

func (p *parser) columnDef() ColumnDef {
	column := ColumnDef{Name: p.name(), Type: p.columnType()}
	if column.NotNull = p.accept("NOT"); column.NotNull {
		p.expect("NULL")
	} else {
		p.accept("NULL")
	}
	return column
}

func (p *parser) description() {
	if p.accept("DESCRIPTION") {
		p.text()
	}
}

func (p *parser) createPump(header Create) *CreatePump {
	// No statement could start a STOPPED pump, so every pump runs.
	p.acceptAny("STARTED", "STOPPED")
	p.description()
	p.expect("AS", "INSERT")
	p.accept("EXPEDITED")
	p.expect("INTO")
	s := &CreatePump{Create: header, Target: p.name()}
	if p.at("(") && !p.atSubquery() {
		s.Columns = parenthesizedList(p, p.name)
	}
	s.Query = p.query()
	return s
}

func (p *parser) createFunction(header Create) *CreateFunction {
	s := &CreateFunction{Create: header}
	if !p.accept("(", ")") {
		s.Parameters = parenthesizedList(p, func() ColumnDef {
			p.accept("IN")
			return ColumnDef{Name: p.name(), Type: p.dataType()}
		})
	}
	p.expect("RETURNS")
	s.Returns = p.dataType()
	for !p.accept("RETURN") {
		switch {
		case p.accept("LANGUAGE"), p.accept("CONTAINS"):
			p.expect("SQL")
		case p.accept("READS"), p.accept("MODIFIES"):
			p.expect("SQL", "DATA")
		case p.accept("SPECIFIC"):
			p.name()
		case p.accept("DETERMINISTIC"), p.accept("NOT", "DETERMINISTIC"):
		case p.accept("RETURNS"):
			p.expect("NULL", "ON", "NULL", "INPUT")
			s.NullOnNull = true
		case p.accept("CALLED"):
			p.expect("ON", "NULL", "INPUT")
			s.NullOnNull = false
		default:
			panic(p.expected("RETURN"))
		}
	}
	s.Body = p.expr()
	return s
}
