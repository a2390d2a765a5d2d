// Package expression evaluates the #{…} expressions of Data Pipeline.
package expression

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const (
	maxDepth = 50 // of brackets and of fields that refer to fields, together
	// maxWorkBytes bounds all text that an Evaluator reads and produces. Each step counts as stepBytes more.
	maxWorkBytes, stepBytes = 512 << 10, 16
)

var (
	namePattern   = regexp.MustCompile(`^[@*]?[\pL_][\pL\w]*(\.[@*]?[\pL_][\pL\w]*){0,9}`)
	numberPattern = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)`)
	precedence    = map[byte]int{'+': 1, '-': 1, '*': 2, '/': 2, '^': 3}
)

// Lookup returns the expanded values of a name such as input.tableName.
type Lookup func(name string) ([]string, error)

// Evaluator limits the total work of its calls, including those that a Lookup makes. The zero value is ready to use.
type Evaluator struct{ depth, workBytes int }

// Charge counts work against the limit.
func (e *Evaluator) Charge(bytes int) error {
	if e.workBytes += bytes + stepBytes; e.workBytes > maxWorkBytes {
		return fmt.Errorf("the fields and their expressions expand to more than %d KiB", maxWorkBytes>>10)
	}
	return nil
}

// Reference returns NAME if text is exactly #{NAME}.
func Reference(text string) (name string, ok bool) {
	name = namePattern.FindString(strings.TrimPrefix(text, "#{"))
	return name, name != "" && text == "#{"+name+"}"
}

// Expand replaces the expressions in text. The result has one value, unless text is a Reference to a list.
func (e *Evaluator) Expand(text string, lookup Lookup) ([]string, error) {
	p := parser{Evaluator: e, rest: text, lookup: lookup}
	defer p.descend()()
	if p.fail(e.Charge(len(text))); p.err != nil {
		return nil, p.err
	}
	if name, ok := Reference(text); ok {
		return lookup(name)
	}
	var out strings.Builder
	for p.rest != "" && p.err == nil {
		literal, rest, found := strings.Cut(p.rest, "#{")
		out.WriteString(literal)
		if p.rest = rest; found {
			out.WriteString(toText(p.until("}")))
		}
	}
	return []string{out.String()}, p.err
}

// parser evaluates while it reads, and keeps the first error.
type parser struct {
	*Evaluator
	rest   string
	lookup Lookup
	err    error
}

func (p *parser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

func (p *parser) descend() (ascend func()) {
	if p.depth++; p.depth > maxDepth {
		p.fail(fmt.Errorf("an expression refers to itself, or is nested more than %d deep", maxDepth))
	}
	return func() { p.depth-- }
}

func (p *parser) skipSpace() { p.rest = strings.TrimLeft(p.rest, " \t\r\n") }

func (p *parser) accept(token string) (ok bool) {
	p.skipSpace()
	p.rest, ok = strings.CutPrefix(p.rest, token)
	return ok
}

func (p *parser) expect(token string) {
	if !p.accept(token) {
		p.fail(fmt.Errorf("an expression needs %s before %.30q", token, p.rest))
	}
}

func (p *parser) until(closer string) value {
	v := p.binary(1)
	p.expect(closer)
	return v
}

// result records the outcome of a step.
func (p *parser) result(v value, err error) value {
	p.fail(err)
	p.fail(p.Charge(len(toText(v))))
	return v
}

// binary reads operands that are joined by operators of at least the given precedence.
func (p *parser) binary(least int) value {
	defer p.descend()()
	left := p.operand()
	for p.skipSpace(); p.err == nil && p.rest != "" && precedence[p.rest[0]] >= least; p.skipSpace() {
		operator := p.rest[0]
		p.rest = p.rest[1:]
		right := p.binary(min(precedence[operator]+1, precedence['^'])) // ^ groups from the right
		left = p.result(apply(operator, left, right))
	}
	return left
}

func (p *parser) operand() value {
	switch {
	case p.err != nil:
		return nil
	case p.accept("("):
		return p.until(")")
	case p.accept("#{"):
		return p.until("}")
	case p.accept("-"):
		return p.result(apply('-', int64(0), p.binary(precedence['^'])))
	case p.accept("'"):
		return p.quoted('\'')
	case p.accept(`"`):
		return p.quoted('"')
	}
	if digits := numberPattern.FindString(p.rest); digits != "" {
		p.rest = p.rest[len(digits):]
		return p.result(toNumber(digits))
	}
	name := namePattern.FindString(p.rest)
	switch p.rest = p.rest[len(name):]; {
	case name == "":
		return p.result(nil, fmt.Errorf("an expression needs a value before %.30q", p.rest))
	case !p.accept("("):
		return fieldText(p.single(p.lookup(name)))
	}
	arguments := []value{p.binary(1)}
	for p.err == nil && p.accept(",") {
		arguments = append(arguments, p.binary(1))
	}
	p.expect(")")
	return p.result(call(name, arguments))
}

func (p *parser) single(values []string, err error) string {
	if err == nil && len(values) > 1 {
		err = errors.New("a list cannot be part of a text or an expression; refer to it as a whole value, #{NAME}")
	}
	return toText(p.result(strings.Join(values, ""), err))
}

func (p *parser) quoted(quote byte) value {
	var text []byte
	for i := 0; i < len(p.rest); i++ {
		switch c := p.rest[i]; {
		case c == quote:
			p.rest = p.rest[i+1:]
			return p.single(p.Expand(string(text), p.lookup))
		case c == '\\' && i+1 < len(p.rest) && (p.rest[i+1] == quote || p.rest[i+1] == c):
			i++
		}
		text = append(text, p.rest[i])
	}
	return p.result(nil, errors.New("a quote in an expression is not closed"))
}
