package syntax

import (
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// ParseScript parses an application's code. An error is an *Error.
func ParseScript(code string) (_ []Statement, err error) {
	defer Recover(&err)
	p := parser{tokens: tokenize(code)}
	var statements []Statement
	for !p.atEnd() {
		if p.accept(";") {
			continue
		}
		statements = append(statements, p.statement())
		if !p.atEnd() {
			p.expect(";")
		}
	}
	return statements, nil
}

// ParseQuery parses one query, which may end with a semicolon. An error is an *Error.
func ParseQuery(code string) (_ *Query, err error) {
	defer Recover(&err)
	p := parser{tokens: tokenize(code)}
	return p.wholeQuery(), nil
}

// QuerySources returns the streams and tables that a query names in FROM, in order and with
// repetitions. An error is an *Error.
func QuerySources(code string) (_ []Name, err error) {
	defer Recover(&err)
	p := parser{tokens: tokenize(code)}
	p.wholeQuery()
	return p.sources, nil
}

// IsQuery reports whether code starts like a query, rather than like a script.
func IsQuery(code string) bool {
	var ignored error // parsing the code reports it
	defer Recover(&ignored)
	l := lexer{rest: code}
	l.skipSpace()
	return l.accept("(") != "" || slices.Contains([]string{"SELECT", "VALUES", "WITH"}, strings.ToUpper(l.takeWhile(isWordPart)))
}

func (p *parser) wholeQuery() *Query {
	query := p.query()
	p.accept(";")
	if !p.atEnd() {
		panic(p.expected("the end of the query"))
	}
	return query
}

// ParseType parses the type of a column, such as a schema's SqlType. Its errors have no position.
func ParseType(text string) (value.Type, error) {
	t, err := parseType(text)
	if located, ok := errors.AsType[*Error](err); ok {
		return t, errors.New(located.Message)
	}
	return t, nil
}

func parseType(text string) (_ value.Type, err error) {
	defer Recover(&err)
	p := parser{tokens: tokenize(text)}
	t := p.columnType()
	if !p.atEnd() {
		panic(p.expected("the end of the type"))
	}
	return t, nil
}

// parser is a recursive-descent parser. It never backtracks.
type parser struct {
	tokens  []token
	index   int
	depth   int
	sources []Name   // the streams and tables named so far
	named   []Source // the entries of the enclosing WITH clauses
	// roundingEnd is the index of the ")" of the innermost FLOOR or CEIL. A "TO unit" just before it
	// belongs to that call, even if it could continue an interval qualifier.
	roundingEnd int
}

func (p *parser) peekAt(offset int) token { return p.tokens[min(p.index+offset, len(p.tokens)-1)] }
func (p *parser) peek() token             { return p.peekAt(0) }
func (p *parser) atEnd() bool             { return p.peek().kind == endToken }

func (p *parser) next() token {
	t := p.peek()
	if !p.atEnd() {
		p.index++
	}
	return t
}

// since returns the span from the start of first to the last token consumed.
func (p *parser) since(first Node) Span { return Span{first.Location().From, p.tokens[p.index-1].To} }

// at reports whether the given sequence of keywords and symbols comes next.
func (p *parser) at(sequence ...string) bool {
	for i, text := range sequence {
		if !p.peekAt(i).is(text) {
			return false
		}
	}
	return true
}

func (p *parser) atAny(choices ...string) bool { return slices.ContainsFunc(choices, p.peek().is) }

// accept consumes the sequence if all of it comes next.
func (p *parser) accept(sequence ...string) bool {
	found := p.at(sequence...)
	if found {
		p.index += len(sequence)
	}
	return found
}

// acceptAny consumes and returns one of the choices, or returns "".
func (p *parser) acceptAny(choices ...string) string {
	if p.atAny(choices...) {
		return p.next().text
	}
	return ""
}

func (p *parser) expect(sequence ...string) {
	for _, text := range sequence {
		if p.accept(text) {
			continue
		}
		if !isWordStart(rune(text[0])) {
			text = "'" + text + "'"
		}
		panic(p.expected(text))
	}
}

func (p *parser) expected(what string) *Error {
	return Errorf(p.peek(), "expected %s, found %s", what, p.peek())
}

// enter counts one level of nesting until leave. Every cycle in the grammar passes through it.
func (p *parser) enter() {
	if p.depth++; p.depth > MaxNesting {
		panic(Errorf(p.peek(), "the code is nested more than %d levels deep", MaxNesting))
	}
}

func (p *parser) leave() { p.depth-- }

func (p *parser) atName() bool {
	t := p.peek()
	return t.kind == quotedToken || t.kind == wordToken && !keywords[t.text]
}

func (p *parser) name() Name {
	if t := p.peek(); t.kind == wordToken && keywords[t.text] {
		panic(Errorf(t, "expected a name, found the keyword %s; to use it as a name, write %s", t, Quote(t.text)))
	}
	return p.nameOrKeyword()
}

func (p *parser) nameOrKeyword() Name {
	t := p.peek()
	if t.kind != wordToken && t.kind != quotedToken {
		panic(p.expected("a name"))
	}
	p.next()
	return Name{Span: t.Span, Text: t.text, Quoted: t.kind == quotedToken, Spelling: t.spelling}
}

// text parses a string literal.
func (p *parser) text() string {
	if p.peek().kind != stringToken {
		panic(p.expected("a string in single quotes"))
	}
	return p.continued(p.next())
}

// continued returns the text of first, followed by that of the literals that continue it. As in
// standard SQL, each must start on a new line, so that a forgotten comma is usually noticed.
func (p *parser) continued(first token) string {
	text := []byte(first.text)
	for last := first; p.peek().kind == stringToken && p.peek().From.Line > last.To.Line; {
		last = p.next()
		text = append(text, last.text...)
	}
	return string(text)
}

// list parses one or more items that are separated by commas.
func list[T any](p *parser, item func() T) []T {
	items := []T{item()}
	for p.accept(",") {
		items = append(items, item())
	}
	return items
}

func parenthesizedList[T any](p *parser, item func() T) []T {
	p.expect("(")
	items := list(p, item)
	if !p.accept(")") {
		panic(p.expected("',' or ')'"))
	}
	return items
}
