package pattern

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// operators are the characters that end an unquoted name or value.
const operators = `=!<>&|(){}[],"`

// disjunction parses conditions on a T that are combined with ||, && and parentheses.
func disjunction[T any](p *parser, simple func() func(T) bool) func(T) bool {
	left := conjunction(p, simple)
	if !p.take("||") {
		return left
	}
	right := disjunction(p, simple)
	return func(v T) bool { return left(v) || right(v) }
}

func conjunction[T any](p *parser, simple func() func(T) bool) func(T) bool {
	var left func(T) bool
	if p.take("(") {
		left = disjunction(p, simple)
		p.expect(")")
	} else {
		left = simple()
	}
	if !p.take("&&") {
		return left
	}
	right := conjunction(p, simple)
	return func(v T) bool { return left(v) && right(v) }
}

// comparison parses an operator and a value, and returns a test of a field's text.
func (p *parser) comparison() Matcher {
	switch {
	case p.take("!="):
		equal := p.value()
		return func(field string) bool { return !equal(field) }
	case p.take("="):
		return p.value()
	case p.take("<="):
		return p.ordering(-1, 0)
	case p.take(">="):
		return p.ordering(0, 1)
	case p.take("<"):
		return p.ordering(-1)
	case p.take(">"):
		return p.ordering(1)
	}
	p.fail("expected =, !=, <, <=, > or >=")
	return nil
}

func (p *parser) ordering(signs ...int) Matcher {
	text := p.word("a number", operators)
	if _, ok := parseNumber(text); !ok {
		p.fail("%q is not a number", text)
	}
	return compareWith(text, signs...)
}

func (p *parser) value() Matcher {
	if p.take("%") {
		return p.regularExpression()
	}
	if p.at(`"`) {
		return wildcard(p.quoted())
	}
	text := p.word("a value", operators)
	if _, ok := parseNumber(text); ok {
		return compareWith(text, 0)
	}
	return wildcard(text)
}

func parseNumber(text string) (float64, bool) {
	if strings.Trim(text, "0123456789+-.eE") != "" { // ParseFloat also takes words and hexadecimal
		return 0, false
	}
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// compareWith matches the numbers whose comparison with a number has one of the signs.
func compareWith(number string, signs ...int) Matcher {
	float, _ := parseNumber(number)
	integer, notInteger := strconv.ParseInt(number, 10, 64)
	return func(field string) bool {
		if n, err := strconv.ParseInt(field, 10, 64); err == nil && notInteger == nil { // IDs exceed a float's precision
			return slices.Contains(signs, cmp.Compare(n, integer))
		}
		n, ok := parseNumber(field)
		return ok && slices.Contains(signs, cmp.Compare(n, float))
	}
}

// wildcard matches a whole field, where * stands for any text.
func wildcard(text string) Matcher {
	parts := strings.Split(text, "*")
	if len(parts) == 1 {
		return func(field string) bool { return field == text }
	}
	return func(field string) bool {
		rest, ok := strings.CutPrefix(field, parts[0])
		for i := 1; ok && i < len(parts)-1; i++ {
			_, rest, ok = strings.Cut(rest, parts[i])
		}
		return ok && strings.HasSuffix(rest, parts[len(parts)-1])
	}
}
