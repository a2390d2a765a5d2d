// Package partfilter parses the expressions with which Glue's GetPartitions selects partitions.
package partfilter

import (
	"cmp"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/stream"
)

const maxFilterDepth = 50

// Key is a partition key with its Hive type.
type Key struct{ Name, Type string }

// Parse returns a test of a partition's values, and a bound that includes all values that pass it.
func Parse(expression string, keys []Key) (filter func(values []string) bool, within partkey.Bound, err error) {
	words, err := split(expression)
	if err != nil {
		return nil, within, err
	}
	if len(words) == 0 {
		return func([]string) bool { return true }, within, nil
	}
	p := filterParser{words: words, keys: keys}
	c := p.or(0)
	if len(p.words) > 0 {
		p.unexpected()
	}
	if p.err != nil {
		return nil, within, p.err
	}
	filter = func(values []string) bool { return len(values) >= p.needed && c.test(values) == yes }
	return filter, c.bound, nil
}

// truth is a value of SQL's three-valued logic. AND is the minimum, OR the maximum, and NOT the negation.
type truth int

const no, unknown, yes truth = -1, 0, 1

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

type condition struct {
	bound partkey.Bound // includes all values for which test returns yes
	test  func(values []string) truth
}

func both(a, b condition) condition {
	return condition{partkey.And(a.bound, b.bound), func(v []string) truth { return min(a.test(v), b.test(v)) }}
}

func either(a, b condition) condition {
	return condition{partkey.Or(a.bound, b.bound), func(v []string) truth { return max(a.test(v), b.test(v)) }}
}

func not(a condition) condition {
	return condition{test: func(v []string) truth { return -a.test(v) }}
}

// word is a token of an expression.
type word struct {
	quote byte // that enclosed it, or 0
	text  string
}

var wordPattern = regexp.MustCompile(`^(?:'(?:[^']|'')*'|"(?:[^"]|"")*"|\x60[^\x60]*\x60|[<>!]=|<>|[=<>!(),]|[^=<>!(),\s'"\x60]+)`)

func split(s string) (words []word, err error) {
	for s = strings.TrimSpace(s); s != ""; s = strings.TrimSpace(s) {
		w, quote := word{text: wordPattern.FindString(s)}, s[:1]
		if w.text == "" {
			return nil, stream.Errorf(stream.CodeValidation, "Expression: the quote at %.100q is not closed.", s)
		}
		if s = s[len(w.text):]; strings.Contains("'\"`", quote) {
			w = word{quote[0], strings.ReplaceAll(w.text[1:len(w.text)-1], quote+quote, quote)}
		}
		words = append(words, w)
	}
	return words, nil
}

// filterParser keeps its first error, and has no more words after that.
type filterParser struct {
	words  []word
	keys   []Key
	needed int // how many values the conditions read
	err    error
}

func (p *filterParser) fail(format string, args ...any) {
	if p.err == nil {
		p.words, p.err = nil, stream.Errorf(stream.CodeValidation, "Expression: "+format, args...)
	}
}

func (p *filterParser) unexpected() {
	at := "end of expression"
	if len(p.words) > 0 {
		at = p.words[0].text
	}
	p.fail("unexpected %.100q. Compare a partition key with values by = <> < <= > >=, IN, BETWEEN, LIKE or IS NULL, and combine with AND, OR and NOT.", at)
}

func (p *filterParser) accept(keyword string) bool {
	found := len(p.words) > 0 && p.words[0].quote == 0 && strings.EqualFold(p.words[0].text, keyword)
	if found {
		p.words = p.words[1:]
	}
	return found
}

func (p *filterParser) expect(keyword string) {
	if !p.accept(keyword) {
		p.unexpected()
	}
}

func (p *filterParser) take(fits func(word) bool) (text string) {
	if len(p.words) == 0 || !fits(p.words[0]) {
		p.unexpected()
		return ""
	}
	text, p.words = p.words[0].text, p.words[1:]
	return text
}

func isKeyName(w word) bool {
	return w.quote == '`' || w.quote == '"' || w.quote == 0 && !strings.ContainsAny(w.text, "=<>!(),")
}

func isLiteral(w word) bool { return w.quote == '\'' || w.quote == '"' || number(w.text) != nil }

func (p *filterParser) or(depth int) condition {
	c := p.and(depth)
	for p.accept("OR") {
		c = either(c, p.and(depth))
	}
	return c
}

func (p *filterParser) and(depth int) condition {
	c := p.term(depth)
	for p.accept("AND") {
		c = both(c, p.term(depth))
	}
	return c
}

func (p *filterParser) term(depth int) condition {
	switch {
	case depth > maxFilterDepth:
		p.unexpected()
	case p.accept("NOT"):
		return not(p.term(depth + 1))
	case p.accept("("):
		defer p.expect(")")
		return p.or(depth + 1)
	}
	name := p.take(isKeyName)
	key := slices.IndexFunc(p.keys, func(k Key) bool { return strings.EqualFold(k.Name, name) })
	if key < 0 {
		p.fail("%.100q is not a partition key of the table.", name)
		return condition{}
	}
	p.needed = max(p.needed, key+1)
	if p.accept("NOT") {
		return not(p.predicate(key))
	}
	for _, operator := range []string{"=", "<>", "!=", "<", "<=", ">", ">="} {
		if p.accept(operator) {
			return p.comparison(key, strings.Replace(operator, "!=", "<>", 1))
		}
	}
	if p.accept("IS") {
		negated := p.accept("NOT")
		p.expect("NULL")
		isNull := condition{partkey.Compare(key, partkey.Text, "=", partkey.Null), func(v []string) truth { return truthOf(v[key] == partkey.Null) }}
		if negated {
			return not(isNull)
		}
		return isNull
	}
	return p.predicate(key)
}

// predicate parses what may follow "key NOT".
func (p *filterParser) predicate(key int) condition {
	switch {
	case p.accept("BETWEEN"):
		low := p.comparison(key, ">=")
		p.expect("AND")
		return both(low, p.comparison(key, "<="))
	case p.accept("LIKE"):
		text := p.take(isLiteral)
		pattern, err := regexp.Compile("(?s)^" + strings.NewReplacer("%", ".*", "_", ".").Replace(regexp.QuoteMeta(text)) + "$")
		if err != nil {
			p.fail("%.100q is not a valid pattern.", text)
		}
		prefix := text[:strings.IndexAny(text+"%", "%_")]
		return condition{partkey.Prefix(key, prefix), func(v []string) truth { return truthOf(pattern.MatchString(v[key])) }}
	}
	p.expect("IN")
	p.expect("(")
	c := p.comparison(key, "=")
	for p.accept(",") {
		c = either(c, p.comparison(key, "="))
	}
	p.expect(")")
	return c
}

// number parses a decimal number, or returns nil. It accepts no exponent, which could make the number huge.
func number(s string) *big.Rat {
	if s == "" || len(s) > 100 || strings.Trim(s, "0123456789.+-") != "" {
		return nil
	}
	n, _ := new(big.Rat).SetString(s)
	return n
}

var numeric = []string{"tinyint", "smallint", "int", "integer", "bigint", "long", "float", "double", "decimal"}

// comparison parses the value that a key is compared with. The operator lists the orders that satisfy it.
func (p *filterParser) comparison(key int, operator string) condition {
	text := p.take(isLiteral)
	holds := func(order int) truth { return truthOf(strings.IndexByte(operator, "<=>"[order+1]) >= 0) }
	kind, _, _ := strings.Cut(strings.ToLower(p.keys[key].Type), "(")
	if !slices.Contains(numeric, kind) || text == partkey.Null {
		return condition{partkey.Compare(key, partkey.Text, operator, text), func(v []string) truth { return holds(cmp.Compare(v[key], text)) }}
	}
	operand := number(text)
	if operand == nil {
		p.fail("%.100q is not a number, but partition key %s is numeric.", text, p.keys[key].Name)
	}
	return condition{partkey.Compare(key, partkey.Number, operator, text), func(v []string) truth {
		if n := number(v[key]); n != nil {
			return holds(n.Cmp(operand))
		}
		return unknown
	}}
}
