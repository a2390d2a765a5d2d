package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/stream"
)

// ParseColumns reads column definitions. The text is either a JSON array of {"Name": …, "Type": …,
// "Comment": …}, alone or as the member Columns, or the column list of a CREATE TABLE statement,
// in which a line break can replace a comma.
//
// It translates the usual SQL type names to those of Hive, and rejects unknown types. The catalog
// itself stores any type, as AWS Glue does.
func ParseColumns(text string) (columns []Column, err error) {
	if start := strings.TrimSpace(text); strings.HasPrefix(start, "[") || strings.HasPrefix(start, "{") {
		columns, err = parseJSONColumns(text)
	} else {
		columns, err = parseDDL(text)
	}
	switch {
	case err != nil:
		return nil, stream.Errorf(stream.CodeValidation, "%v", err)
	case len(columns) == 0:
		return nil, stream.Errorf(stream.CodeValidation, "no columns are defined")
	}
	return columns, nil
}

func parseJSONColumns(text string) ([]Column, error) {
	var in struct{ Columns []Column }
	var into any = &in
	if strings.TrimSpace(text)[0] == '[' {
		into = &in.Columns
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, fmt.Errorf("line %d: the columns are not valid JSON: %w", 1+strings.Count(text[:syntax.Offset], "\n"), err)
		}
		return nil, fmt.Errorf(`the columns must look like [{"Name": "id", "Type": "bigint"}]: %w`, err)
	}
	for i, c := range in.Columns {
		if c.Name == "" || c.Type == "" {
			return nil, fmt.Errorf("column %d needs a Name and a Type, and has %.100q and %.100q", i+1, c.Name, c.Type)
		}
		p := &ddl{rest: c.Type}
		kind, _, err := p.definition(0)
		if p.skipSpace(true); err == nil && p.rest != "" {
			err = p.expected("the end of the type")
		}
		if err != nil {
			return nil, fmt.Errorf("column %.100q: %w", c.Name, err)
		}
		in.Columns[i].Type = kind
	}
	return in.Columns, nil
}

// ddl is a cursor in SQL text.
type ddl struct {
	rest    string
	nesting int // open brackets of a type; inside them a line break is only white space
}

var (
	createTable     = regexp.MustCompile(`^(?i)create\s+(\w+\s+){0,3}?table\s+[^(]+\(`)
	tableConstraint = regexp.MustCompile(`^(?i)(constraint\s+\S+\s+)?(primary\s+key|unique)\s*\([^()]*\)`)
)

func parseDDL(text string) ([]Column, error) {
	p := &ddl{rest: text}
	columns, err := p.columns()
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", 1+strings.Count(text[:len(text)-len(p.rest)], "\n"), err)
	}
	return columns, nil
}

func (p *ddl) columns() (columns []Column, err error) {
	p.skipSpace(true)
	open := p.match(createTable) || p.take("(")
	for {
		switch p.skipSpace(true); {
		case p.take(",") || p.match(tableConstraint):
			continue
		case p.rest == "" || p.rest[0] == ')' || p.rest[0] == ';':
			return columns, p.end(open)
		}
		c, err := p.column()
		if err != nil {
			return nil, err
		}
		columns = append(columns, c)
	}
}

func (p *ddl) end(open bool) error {
	if open && !p.take(")") {
		return p.expected(`")"`)
	}
	p.skipSpace(true)
	p.take(";")
	if p.skipSpace(true); p.rest != "" {
		return p.expected("nothing after the list of columns")
	}
	return nil
}

func (p *ddl) column() (c Column, err error) {
	if c.Name, err = p.columnName(); err != nil {
		return c, err
	}
	p.take(":")
	c.Type, c.Comment, err = p.definition(0)
	if p.skipSpace(false); err == nil && p.rest != "" && !strings.ContainsAny(p.rest[:1], ",\n);") {
		err = p.expected("NOT NULL, COMMENT 'text', a comma or the end of the line")
	}
	if err != nil {
		return c, fmt.Errorf("column %.100q: %w", c.Name, err)
	}
	return c, nil
}

// columnName reads up to white space, so that aws:region and price(usd) need no quotes. If no
// type follows the name, a colon in it separates the two, as in id:bigint.
func (p *ddl) columnName() (string, error) {
	if isQuote(p.rest) {
		return p.name("")
	}
	end := strings.IndexFunc(p.rest, func(r rune) bool { return unicode.IsSpace(r) || r == ',' })
	if end < 0 {
		end = len(p.rest)
	}
	name, after := p.rest[:end], ddl{rest: p.rest[end:]}
	if _, _, err := after.definition(0); err != nil && strings.Contains(name, ":") {
		return p.name(":")
	}
	p.rest = p.rest[end:]
	if name = strings.TrimSuffix(name, ":"); name == "" {
		return "", p.expected("a name")
	}
	return name, nil
}

// definition reads a type and what may follow it. The catalog has no constraints, so those that
// do not change any value are accepted and dropped.
func (p *ddl) definition(depth int) (kind, comment string, err error) {
	kind, err = p.dataType(depth)
	for err == nil {
		switch {
		case p.keywords("not null"), p.keywords("null"), p.keywords("default null"), p.keywords("primary key"), p.keywords("unique"):
		case p.keywords("default"):
			err = errors.New("DEFAULT is not supported, because an absent value is always NULL; remove it")
		case p.keywords("comment"):
			comment, err = p.comment()
		default:
			return kind, comment, nil
		}
	}
	return "", "", err
}

func (p *ddl) comment() (string, error) {
	if p.skipSpace(false); !strings.HasPrefix(p.rest, "'") && !strings.HasPrefix(p.rest, `"`) {
		return "", p.expected("text in quotes after COMMENT")
	}
	return p.quoted(true)
}

// skipSpace skips white space and comments. Outside brackets it stops at a line break unless
// lines is set.
func (p *ddl) skipSpace(lines bool) {
	for {
		p.rest = strings.TrimLeftFunc(p.rest, func(r rune) bool { return unicode.IsSpace(r) && (r != '\n' || lines || p.nesting > 0) })
		switch {
		case strings.HasPrefix(p.rest, "--") || strings.HasPrefix(p.rest, "# "):
			line, _, _ := strings.Cut(p.rest, "\n")
			p.rest = p.rest[len(line):]
		case strings.HasPrefix(p.rest, "/*") && strings.Contains(p.rest[2:], "*/"):
			_, p.rest, _ = strings.Cut(p.rest[2:], "*/")
		default:
			return
		}
	}
}

func (p *ddl) take(sign string) (found bool) {
	p.skipSpace(false)
	p.rest, found = strings.CutPrefix(p.rest, sign)
	return found
}

func (p *ddl) match(form *regexp.Regexp) bool {
	found := form.FindString(p.rest)
	p.rest = p.rest[len(found):]
	return found != ""
}

// word reads letters, digits and underscores, and returns them in lower case.
func (p *ddl) word() string {
	p.skipSpace(false)
	start := p.rest
	p.rest = strings.TrimLeftFunc(start, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' })
	return strings.ToLower(start[:len(start)-len(p.rest)])
}

// keywords consumes all of the given words, or nothing.
func (p *ddl) keywords(words string) bool {
	start := p.rest
	for word := range strings.FieldsSeq(words) {
		if p.word() != word {
			p.rest = start
			return false
		}
	}
	return true
}

func isQuote(text string) bool { return strings.HasPrefix(text, "`") || strings.HasPrefix(text, `"`) }

// name reads a name in quotes, or one that ends at white space or one of stops.
func (p *ddl) name(stops string) (name string, err error) {
	if p.skipSpace(false); isQuote(p.rest) {
		name, err = p.quoted(false)
	} else {
		start := p.rest
		p.rest = strings.TrimLeftFunc(start, func(r rune) bool { return !unicode.IsSpace(r) && !strings.ContainsRune(stops, r) })
		name = start[:len(start)-len(p.rest)]
	}
	if err == nil && name == "" {
		err = p.expected("a name")
	}
	return name, err
}

// quoted reads text between two of the character at the cursor. A doubled quote stands for one,
// and so does a quote after a backslash if escapes is set.
func (p *ddl) quoted(escapes bool) (string, error) {
	var text []byte
	quote := p.rest[0]
	for i := 1; i < len(p.rest); i++ {
		c := p.rest[i]
		if (c == quote || escapes && c == '\\') && i+1 < len(p.rest) && p.rest[i+1] == quote {
			c = quote
			i++
		} else if c == quote {
			p.rest = p.rest[i+1:]
			return string(text), nil
		}
		text = append(text, c)
	}
	return "", fmt.Errorf("the quote at %.30q is not closed", p.rest)
}

func (p *ddl) expected(what string) error {
	line, _, _ := strings.Cut(p.rest, "\n")
	if line = strings.TrimSpace(line); line == "" {
		return fmt.Errorf("expected %s before the end of the line", what)
	}
	return fmt.Errorf("expected %s, found %.50q", what, line)
}
