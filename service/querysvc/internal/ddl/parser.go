package ddl

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/sqltoken"
	"github.com/runnel-io/runnel/stream"
)

// The limits are those of Athena and Glue.
const (
	maxStatementBytes = 256 << 10
	maxNameBytes      = 255
)

// parser keeps its first error and then sees the end of the text, so the grammar needs no error checks.
type parser struct {
	sqltoken.Scanner
	err error
}

// Parse parses one statement, which may end in a semicolon. Errors are *stream.Error.
func Parse(sql string) (Statement, error) {
	switch {
	case len(sql) > maxStatementBytes:
		return nil, invalid("the statement has %d bytes; the limit is %d", len(sql), maxStatementBytes)
	case !utf8.ValidString(sql) || strings.Contains(sql, "\x00"):
		return nil, invalid("the statement must be UTF-8 text without NUL characters")
	}
	p := &parser{Scanner: sqltoken.Scanner{Text: sql}}
	s := p.statement()
	if p.take(";") && p.Peek().Kind != sqltoken.End {
		p.fail("only one statement can run at a time")
	}
	if p.Peek().Kind != sqltoken.End {
		p.expected("the end of the statement")
	}
	if p.err != nil {
		return nil, p.err
	}
	return s, nil
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}

func (p *parser) failAt(offset int, format string, args ...any) {
	if p.err == nil {
		before := p.Text[:offset]
		column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
		p.check(invalid("line %d:%d: %s", 1+strings.Count(before, "\n"), 1+column, fmt.Sprintf(format, args...)))
	}
}

func (p *parser) fail(format string, args ...any) { p.failAt(p.Peek().Start, format, args...) }

func (p *parser) check(err error) {
	if p.err == nil && err != nil {
		p.err, p.Offset = err, len(p.Text)
	}
}

func (p *parser) expected(what string) {
	switch t := p.Peek(); t.Kind {
	case sqltoken.End:
		p.fail("expected %s, but the statement ends", what)
	case sqltoken.Unclosed:
		p.fail("a quote or comment is not closed")
	default:
		p.fail("expected %s, found %.50q", what, p.Text[t.Start:t.End])
	}
}

// take consumes the first of the phrases that comes next. Spaces separate the tokens of a phrase.
func (p *parser) take(phrases ...string) bool {
next:
	for _, phrase := range phrases {
		ahead := p.Scanner
		for word := range strings.FieldsSeq(phrase) {
			if !ahead.Next().Is(word) {
				continue next
			}
		}
		p.Scanner = ahead
		return true
	}
	return false
}

// sees is take without consuming anything.
func (p *parser) sees(phrases ...string) bool {
	ahead := *p
	return ahead.take(phrases...)
}

func (p *parser) need(phrase string) {
	if !p.take(phrase) {
		p.expected(fmt.Sprintf("%q", phrase))
	}
}

// list parses items between brackets, separated by commas.
func (p *parser) list(opening, closing string, item func()) {
	p.need(opening)
	for item(); p.take(","); {
		item()
	}
	if !p.take(closing) {
		p.expected(fmt.Sprintf("a comma or %q", closing))
	}
}

// exactIdentifier parses a name and keeps its case.
func (p *parser) exactIdentifier() string {
	if t := p.Peek(); t.Kind != sqltoken.Word && t.Kind != sqltoken.Quoted {
		p.expected("a name")
	} else if err := checkName(t.Value); err != nil {
		p.fail("%v", err)
	}
	return p.Next().Value
}

func checkName(name string) error {
	if name == "" || len(name) > maxNameBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return invalid("the name %.50q must have 1 to %d bytes and no control characters", name, maxNameBytes)
	}
	return nil
}

func (p *parser) identifier() string { return strings.ToLower(p.exactIdentifier()) }

// path parses a dotted name of n parts, which the catalog's name may precede. Missing parts are "".
func (p *parser) path(n int) (parts []string) {
	start := p.Peek().Start
	for more := true; more; more = len(parts) <= n && p.take(".") {
		// Hive also accepts `database.table` in one pair of backquotes.
		backquoted := strings.HasPrefix(p.Text[p.Peek().Start:], "`")
		part := p.identifier()
		if database, table, _ := strings.Cut(part, "."); backquoted && n == 2 && parts == nil && database != "" && table != "" && !p.sees(".") {
			return []string{database, table}
		}
		parts = append(parts, part)
	}
	if len(parts) > n && parts[0] != Catalog {
		p.failAt(start, "catalog %q does not exist; the only catalog is AwsDataCatalog", parts[0])
	}
	return append(make([]string, n), parts...)[len(parts):]
}

func (p *parser) database() string { return p.path(1)[0] }

func (p *parser) name() Name {
	parts := p.path(2)
	return Name{parts[0], parts[1]}
}

// text parses a string, which Hive also allows in double quotes.
func (p *parser) text() string {
	if t := p.Peek(); t.Kind != sqltoken.String && t.Kind != sqltoken.Quoted {
		p.expected("text in quotes")
	}
	return p.Next().Value
}

// constant parses a string, a typed string such as DATE '2026-01-01', a number or a word.
func (p *parser) constant() string {
	if p.take("DATE", "TIMESTAMP") || p.Peek().Kind != sqltoken.Word && !p.sees("-") {
		return p.text()
	}
	start := p.Peek().Start
	p.take("-")
	for p.identifier(); p.take("."); {
		p.identifier()
	}
	return p.Text[start:p.Offset]
}

// properties parses ('key' = 'value', …).
func (p *parser) properties() map[string]string {
	all := map[string]string{}
	p.list("(", ")", func() {
		key := p.constant()
		p.check(checkName(key))
		p.need("=")
		all[key] = p.constant()
	})
	return all
}

// until returns the text up to the end of the statement, an unmatched closing bracket, or one of the
// phrases outside brackets. The text follows DuckDB's quoting rules.
func (p *parser) until(what string, phrases ...string) string {
	p.Hive = false
	start := p.Peek().Start
	for depth := 0; ; p.Next() {
		t := p.Peek()
		if t.Is("(") || t.Is("[") || t.Is("{") {
			depth++
		} else if t.Is(")") || t.Is("]") || t.Is("}") {
			depth--
		} else if depth == 0 && p.sees(phrases...) {
			break
		}
		if depth < 0 || t.Kind == sqltoken.End || t.Kind == sqltoken.Unclosed || t.Is(";") {
			break
		}
	}
	if p.Offset <= start {
		p.expected(what)
	}
	return p.Text[start:p.Offset]
}
