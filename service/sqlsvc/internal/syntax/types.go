package syntax

import (
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const defaultPrecision = 18

var typeKinds = map[string]value.Kind{
	"BOOLEAN": value.Boolean, "TINYINT": value.TinyInt, "SMALLINT": value.SmallInt,
	"INTEGER": value.Integer, "INT": value.Integer, "BIGINT": value.BigInt,
	"DECIMAL": value.Decimal, "DEC": value.Decimal, "NUMERIC": value.Decimal,
	"REAL": value.Real, "DOUBLE": value.Double, "FLOAT": value.Double,
	"CHAR": value.Char, "CHARACTER": value.Char, "VARCHAR": value.VarChar,
	"BINARY": value.Binary, "VARBINARY": value.VarBinary,
	"DATE": value.Date, "TIME": value.Time, "TIMESTAMP": value.Timestamp,
}

func (p *parser) columnType() value.Type {
	if p.at("INTERVAL") {
		panic(Errorf(p.peek(), "a column cannot be an INTERVAL; store it as a BIGINT"))
	}
	return p.dataType()
}

func (p *parser) dataType() value.Type {
	if p.accept("INTERVAL") {
		return p.qualifier()
	}
	kind, known := typeKinds[p.peek().text]
	if !known || p.peek().kind != wordToken {
		panic(p.expected("a type such as INTEGER, DOUBLE, VARCHAR(n) or TIMESTAMP"))
	}
	word := p.next().text
	switch {
	case word == "DOUBLE":
		p.accept("PRECISION")
	case word == "FLOAT":
		p.parameter("precision", 1, 53, 0)
	case kind == value.Char && p.accept("VARYING"):
		kind = value.VarChar
	case kind == value.Binary && p.accept("VARYING"):
		kind = value.VarBinary
	}
	t := value.Type{Kind: kind}
	switch kind {
	case value.Char, value.Binary:
		t.Length = p.parameter("length", 1, value.MaxLength, 1)
	case value.VarChar, value.VarBinary:
		// 65535 is the maximum in other databases, and is accepted as meaning the maximum here.
		t.Length = min(p.parameter("length", 1, value.MaxLength+1, value.MaxLength), value.MaxLength)
	case value.Time, value.Timestamp:
		p.parameter("precision", 0, 9, 0) // times always have milliseconds
	case value.Decimal:
		t.Precision = defaultPrecision
		if p.accept("(") {
			t.Precision = p.integer("precision", 1, value.MaxPrecision)
			if p.accept(",") {
				t.Scale = p.integer("scale", 0, t.Precision)
			}
			p.expect(")")
		}
	}
	return t
}

// parameter parses an optional integer in parentheses.
func (p *parser) parameter(what string, least, most, absent int) int {
	if !p.accept("(") {
		return absent
	}
	n := p.integer(what, least, most)
	p.expect(")")
	return n
}

func (p *parser) integer(what string, least, most int) int {
	t := p.next()
	n, err := strconv.Atoi(t.text)
	if t.kind != numberToken || err != nil || n < least || n > most {
		panic(Errorf(t, "the %s must be an integer from %d to %d", what, least, most))
	}
	return n
}

// unitOf returns the unit that t names, in the singular or the plural, or 0.
func unitOf(t token) value.Unit {
	for unit := value.Year; unit <= value.Second; unit++ {
		if t.kind == wordToken && strings.TrimSuffix(t.text, "S") == unit.String() {
			return unit
		}
	}
	return 0
}

func (p *parser) unit() value.Unit {
	if unitOf(p.peek()) == 0 {
		panic(p.expected("YEAR, MONTH, DAY, HOUR, MINUTE or SECOND"))
	}
	return unitOf(p.next())
}

// qualifier parses the units of an interval. Precisions are accepted, and do not limit the value.
func (p *parser) qualifier() value.Type {
	first := p.peek()
	from := p.unit()
	if p.accept("(") {
		p.integer("precision", 0, value.MaxPrecision)
		if p.accept(",") {
			p.integer("precision", 0, 9)
		}
		p.expect(")")
	}
	to := from
	if p.index+2 != p.roundingEnd && p.accept("TO") {
		to = p.unit()
		p.parameter("precision", 0, 9, 0)
		if to < from || (from <= value.Month) != (to <= value.Month) {
			panic(Errorf(p.since(first), "%s TO %s is not an interval qualifier", from, to))
		}
	}
	return value.Type{Kind: value.Interval, From: from, To: to}
}
