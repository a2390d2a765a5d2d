package expr

import (
	"strconv"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// maxExpressionBytes also bounds the parser's recursion and the size of the tree.
const maxExpressionBytes = 4096

// parser is a recursive-descent parser with one token of look-ahead.
//
// DynamoDB reports a syntax error in preference to any other, so parsing continues after a semantic
// error. A syntax error jumps to the end of the input. Rules return a node in either case.
type parser struct {
	placeholders
	parameter       string // the request parameter being parsed
	source          string
	previous, token token
	inUpdate        bool
	operators       int
	err             error
	stopped         bool // err is a syntax error
}

// parse applies a rule to a whole expression, unless that is absent or an earlier one has failed.
func parse[T any](p *parser, parameter string, source *string, rule func(*parser) *T) *T {
	if source == nil || p.err != nil {
		return nil
	}
	*p = parser{placeholders: p.placeholders, parameter: parameter, source: *source}
	switch {
	case p.source == "":
		p.reject("The expression can not be empty;")
		return nil
	case len(p.source) > maxExpressionBytes:
		p.reject("Expression size has exceeded the maximum allowed size; expression size: %d", len(p.source))
		return nil
	}
	p.advance()
	result := rule(p)
	if p.token.kind != tokenEnd {
		p.syntaxError()
	}
	if p.operators > maxOperators {
		p.reject("The expression contains too many operators; operator count: %d", p.operators)
	}
	return result
}

// reject records a semantic error, unless there is an error already.
func (p *parser) reject(format string, args ...any) {
	if p.err == nil {
		p.err = attr.Invalidf("Invalid "+p.parameter+": "+format, args...)
	}
}

// syntaxError rejects the current token and quotes it with its two neighbours.
func (p *parser) syntaxError() {
	if p.stopped {
		return
	}
	text, end := p.source[p.token.start:p.token.end], p.token.end
	if p.token.kind == tokenEnd {
		text = "<EOF>"
	} else if next := scan(p.source, end); next.kind != tokenEnd {
		end = next.end
	}
	p.err = nil
	p.reject(`Syntax error; token: "%s", near: "%s"`, text, p.source[p.previous.start:end])
	p.stopped, p.token = true, scan(p.source, len(p.source))
}

// advance consumes the current token and returns its text.
func (p *parser) advance() string {
	p.previous, p.token = p.token, scan(p.source, p.token.end)
	return p.previous.text
}

func (p *parser) accept(symbol string) bool {
	if p.token.text != symbol {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(symbol string) {
	if !p.accept(symbol) {
		p.syntaxError()
	}
}

// primary parses: "(" group ")" | value | function "(" argument, ... ")" | path.
func (p *parser) primary(group, argument func(*parser) *node) *node {
	switch {
	case p.accept("("):
		n := group(p)
		p.expect(")")
		if n.parenthesized {
			p.reject("The expression has redundant parentheses;")
		}
		n.parenthesized = true
		return n
	case p.token.kind == tokenValue:
		return p.value()
	case p.token.kind == tokenWord && scan(p.source, p.token.end).text == "(":
		return p.call(operator(p.advance()), p.arguments(argument))
	}
	return &node{op: opPath, path: p.path()}
}

// arguments parses: "(" argument, ... ")".
func (p *parser) arguments(argument func(*parser) *node) []*node {
	p.expect("(")
	args := []*node{argument(p)}
	for p.accept(",") {
		args = append(args, argument(p))
	}
	p.expect(")")
	return args
}

func (p *parser) value() *node {
	if p.token.kind != tokenValue {
		p.syntaxError()
	}
	key := p.advance()
	v := p.values.use(key)
	if !v.Exists() {
		p.reject("An expression attribute value used in expression is not defined; attribute value: %s", key)
	}
	return valueNode(v)
}

// path parses: name { "." name | "[" index "]" }.
func (p *parser) path() path {
	steps := path{{name: p.name()}}
	for {
		switch {
		case p.accept("."):
			steps = append(steps, step{name: p.name()})
		case p.accept("["):
			steps = append(steps, step{index: p.index()})
			p.expect("]")
		default:
			if len(steps) > attr.MaxDepth {
				p.reject("The document path has too many nesting levels; nesting levels: %d", len(steps))
			}
			return steps
		}
	}
}

func (p *parser) name() string {
	name := p.token.text
	switch p.token.kind {
	case tokenWord:
		if isReserved(name) {
			p.reject("Attribute name is a reserved keyword; reserved keyword: %s", name)
		}
	case tokenName:
		if name = p.names.use(name).Text(); name == "" {
			p.reject("An expression attribute name used in the document path is not defined; attribute name: %s", p.token.text)
		}
	default:
		p.syntaxError()
	}
	p.advance()
	return name
}

func (p *parser) index() int {
	if p.token.kind != tokenIndex {
		p.syntaxError()
	}
	digits := p.advance()
	index, err := strconv.ParseInt(digits, 10, 32)
	if err != nil {
		p.reject("List index is not within the allowable range; index: [%s]", digits)
	}
	return int(index)
}
