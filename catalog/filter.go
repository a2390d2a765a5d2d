package catalog

import (
	"cmp"
	"math/big"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// Filter tells of a partition's values whether they are wanted.
type Filter func(values []string) bool

// ParseFilter reads an expression over partition keys: comparisons of a key with a value,
// joined by AND, in parentheses or not. Keys of numbers are compared as numbers.
//
//	year = '2026' AND month >= 11
func ParseFilter(expression string, keys []Column) (Filter, error) {
	words, err := split(expression)
	if err != nil {
		return nil, err
	}
	p := filterParser{words: words, keys: keys}
	if len(words) == 0 {
		return func([]string) bool { return true }, nil
	}
	if err := p.all(0); err != nil {
		return nil, err
	}
	if len(p.words) > 0 {
		return nil, p.refused()
	}
	return func(values []string) bool {
		return !slices.ContainsFunc(p.tests, func(t comparison) bool { return !t.holds(values) })
	}, nil
}

// word is a part of an expression.
type word struct {
	kind byte // 'n' a name or number, 'q' a quoted value, 'o' an operator or parenthesis
	text string
}

const operators = "=<>!()"

func split(s string) (words []word, err error) {
	for s = strings.TrimSpace(s); s != ""; s = strings.TrimSpace(s) {
		var w word
		switch c := s[0]; {
		case c == '\'' || c == '"' || c == '`':
			end := strings.IndexByte(s[1:], c)
			if end < 0 {
				return nil, stream.Errorf(stream.CodeValidation, "Expression: the quote at %.100q is not closed.", s)
			}
			w, s = word{'q', s[1 : end+1]}, s[end+2:]
			if c == '`' {
				w.kind = 'n'
			}
		case strings.IndexByte(operators, c) >= 0:
			n := 1
			if len(s) > 1 && slices.Contains([]string{"<=", ">=", "<>", "!="}, s[:2]) {
				n = 2
			}
			w, s = word{'o', s[:n]}, s[n:]
		default:
			n := strings.IndexAny(s, operators+" \t\r\n'\"`")
			if n < 0 {
				n = len(s)
			}
			w, s = word{'n', s[:n]}, s[n:]
		}
		words = append(words, w)
	}
	return words, nil
}

type comparison struct {
	key     int
	number  *big.Rat // nil: compare text
	text    string
	operand string
}

type filterParser struct {
	words []word
	keys  []Column
	tests []comparison
}

func (p *filterParser) next(kind byte) (string, bool) {
	if len(p.words) == 0 || p.words[0].kind != kind {
		return "", false
	}
	text := p.words[0].text
	p.words = p.words[1:]
	return text, true
}

func (p *filterParser) refused() error {
	at := "end of expression"
	if len(p.words) > 0 {
		at = p.words[0].text
	}
	return stream.Errorf(stream.CodeValidation, "Expression: unexpected %.100q. Only comparisons (= <> < <= > >=) of a partition key with a value, joined by AND, are supported.", at)
}

// maxParentheses bounds how deep they may be.
const maxParentheses = 50

// all reads comparisons that are joined by AND.
func (p *filterParser) all(depth int) error {
	for {
		if err := p.one(depth); err != nil {
			return err
		}
		if len(p.words) == 0 || p.words[0].kind != 'n' || !strings.EqualFold(p.words[0].text, "AND") {
			return nil
		}
		p.words = p.words[1:]
	}
}

func (p *filterParser) one(depth int) error {
	if len(p.words) > 0 && p.words[0] == (word{'o', "("}) && depth < maxParentheses {
		p.words = p.words[1:]
		if err := p.all(depth + 1); err != nil {
			return err
		}
		if len(p.words) == 0 || p.words[0] != (word{'o', ")"}) {
			return p.refused()
		}
		p.words = p.words[1:]
		return nil
	}
	name, isName := p.next('n')
	if !isName {
		return p.refused()
	}
	if len(p.words) == 0 || p.words[0].kind != 'o' || strings.Contains("()!", p.words[0].text) {
		return p.refused()
	}
	operator, _ := p.next('o')
	value, quoted := p.next('q')
	if !quoted {
		if len(p.words) == 0 || !isNumber(p.words[0].text) {
			return p.refused()
		}
		value, _ = p.next('n')
	}
	c, err := compare(p.keys, name, operator, value)
	p.tests = append(p.tests, c)
	return err
}

func isNumber(s string) bool {
	_, ok := number(s)
	return ok
}

// number reads a number as partitions have them: no exponent makes it huge.
func number(s string) (*big.Rat, bool) {
	if s == "" || len(s) > 100 || strings.Trim(s, "0123456789.+-") != "" {
		return nil, false
	}
	return new(big.Rat).SetString(s)
}

var numeric = []string{"tinyint", "smallint", "int", "integer", "bigint", "long", "float", "double", "decimal"}

func compare(keys []Column, name, operator, value string) (comparison, error) {
	at := slices.IndexFunc(keys, func(k Column) bool { return strings.EqualFold(k.Name, name) })
	if at < 0 {
		return comparison{}, stream.Errorf(stream.CodeValidation, "Expression: %.100q is not a partition key of the table.", name)
	}
	c := comparison{key: at, text: value, operand: operator}
	kind, _, _ := strings.Cut(strings.ToLower(keys[at].Type), "(")
	if slices.Contains(numeric, kind) {
		var ok bool
		if c.number, ok = number(value); !ok {
			return comparison{}, stream.Errorf(stream.CodeValidation, "Expression: %.100q is not a number, but partition key %s is numeric.", value, name)
		}
	}
	return c, nil
}

func (c *comparison) holds(values []string) bool {
	if c.key >= len(values) {
		return false
	}
	order := cmp.Compare(values[c.key], c.text)
	if c.number != nil {
		n, ok := number(values[c.key])
		if !ok {
			return false
		}
		order = n.Cmp(c.number)
	}
	switch c.operand {
	case "=":
		return order == 0
	case "<>", "!=":
		return order != 0
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}
