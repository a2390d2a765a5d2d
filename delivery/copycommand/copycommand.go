// Package copycommand reads the CopyCommand of a delivery stream: the table, its columns and
// the options of COPY, in the words of Redshift. What it gives to a database is quoted, so
// that nothing in a configuration is taken for another statement.
package copycommand

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/lists"
)

// Command is a CopyCommand.
type Command struct {
	Table   []string // its name, perhaps with that of the schema before it
	Columns []string // none: those of the table, in their order
	options []token
}

// Parse reads the three texts of a CopyCommand.
func Parse(table, columns, options string) (*Command, error) {
	c := &Command{}
	var err error
	if c.Table, err = names(table, '.'); err != nil || len(c.Table) > 2 {
		return nil, fmt.Errorf("DataTableName: %.100q is not TABLE or SCHEMA.TABLE", table)
	}
	if columns != "" {
		if c.Columns, err = names(columns, ','); err != nil {
			return nil, fmt.Errorf("DataTableColumns: %w", err)
		}
	}
	if c.options, err = tokens(options); err != nil {
		return nil, fmt.Errorf("CopyOptions: %w", err)
	}
	return c, nil
}

// names splits a list of names. As in SQL, those without quotes are in lower case.
func names(text string, separator byte) (all []string, err error) {
	if strings.ContainsRune(text, 0) || !utf8.ValidString(text) {
		return nil, fmt.Errorf("%.100q is not valid text", text)
	}
	for rest := text; ; {
		var name string
		if name, rest, err = first(strings.TrimSpace(rest), separator); err != nil {
			return nil, err
		}
		all = append(all, name)
		if rest == "" {
			return all, nil
		}
		rest = rest[1:]
	}
}

// first is the first name of a list. What is left begins with the separator, or is empty.
func first(text string, separator byte) (name, rest string, err error) {
	if !strings.HasPrefix(text, `"`) {
		end := strings.IndexByte(text, separator)
		if end < 0 {
			end = len(text)
		}
		name, rest = strings.ToLower(strings.TrimSpace(text[:end])), text[end:]
	} else {
		end := 1
		for ; end < len(text) && (text[end] != '"' || strings.HasPrefix(text[end:], `""`)); end++ {
			if text[end] == '"' {
				end++
			}
		}
		if end >= len(text) {
			return "", "", fmt.Errorf("%.100q has no closing quote", text)
		}
		name, rest = strings.ReplaceAll(text[1:end], `""`, `"`), strings.TrimSpace(text[end+1:])
	}
	if name == "" || rest != "" && rest[0] != separator || !strings.HasPrefix(text, `"`) && strings.Contains(name, `"`) {
		return "", "", fmt.Errorf("%.100q is not a list of names", text)
	}
	return name, rest, nil
}

// Target is the table with its columns, as COPY has it.
func (c *Command) Target() string {
	if len(c.Columns) == 0 {
		return Quote(c.Table...)
	}
	columns := lists.Map(c.Columns, func(name string) string { return Quote(name) })
	return Quote(c.Table...) + " (" + strings.Join(columns, ", ") + ")"
}

// Beside is another table in the same schema.
func (c *Command) Beside(name string) string {
	return Quote(append(c.Table[:len(c.Table)-1:len(c.Table)-1], name)...)
}

// Quote writes a name, perhaps with that of the schema before it.
func Quote(parts ...string) string {
	quoted := make([]string, len(parts))
	for i, p := range parts {
		quoted[i] = `"` + strings.ReplaceAll(p, `"`, `""`) + `"`
	}
	return strings.Join(quoted, ".")
}

// Literal writes a text.
func Literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// token is a word of options, or a text that stood in quotes.
type token struct {
	text   string
	quoted bool
}

// is tells whether the token is that word.
func (t token) is(word string) bool { return !t.quoted && strings.EqualFold(t.text, word) }

// ambiguous is a text that ends elsewhere for a database to which backslashes mean something, as
// they do to Redshift, than for one to which they do not.
var ambiguous = regexp.MustCompile(`(^|[^\\])(\\\\)*\\'`)

const wordLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

func tokens(text string) (all []token, err error) {
	// A final semicolon is dropped. It cannot be part of a quoted text, which would end in a quote.
	for rest := strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), ";")); rest != ""; rest = strings.TrimSpace(rest) {
		if rest[0] == '\'' {
			end := 1
			for ; end < len(rest) && (rest[end] != '\'' || strings.HasPrefix(rest[end:], "''")); end++ {
				if rest[end] == '\'' {
					end++
				}
			}
			if end >= len(rest) || strings.ContainsRune(rest, 0) || !utf8.ValidString(rest) {
				return nil, fmt.Errorf("%.100q has no closing quote", rest)
			}
			if ambiguous.MatchString(rest[:end+1]) {
				return nil, fmt.Errorf("%.100q has a backslash before a quote", rest)
			}
			all = append(all, token{strings.ReplaceAll(rest[1:end], "''", "'"), true})
			rest = rest[end+1:]
			continue
		}
		end := len(rest) - len(strings.TrimLeft(rest, wordLetters))
		if end == 0 {
			return nil, fmt.Errorf("expected a word or a text in single quotes at %.100q", rest)
		}
		all = append(all, token{rest[:end], false})
		rest = rest[end:]
	}
	return all, nil
}

// Options are the options as Redshift takes them behind a COPY.
func (c *Command) Options() string {
	var b strings.Builder
	for _, t := range c.options {
		b.WriteByte(' ')
		if t.quoted {
			b.WriteString(Literal(t.text))
		} else {
			b.WriteString(t.text)
		}
	}
	return b.String()
}

// Has tells whether a word is among the options.
func (c *Command) Has(word string) bool {
	return slices.ContainsFunc(c.options, func(t token) bool { return t.is(word) })
}
