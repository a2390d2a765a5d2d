// Package sqltoken splits batch SQL into tokens and statements. It knows the quoting rules of DuckDB
// and of Hive DDL, but no grammar.
package sqltoken

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Kind is the class of a token.
type Kind uint8

// The kinds of tokens.
const (
	End      Kind = iota
	Word          // letters, digits and underscores
	String        // in single quotes or dollar quotes
	Quoted        // in double quotes or backquotes
	Sign          // any other character
	Unclosed      // a quote or comment that runs to the end of the text
)

// Token is the bytes [Start, End) of a text.
type Token struct {
	Kind       Kind
	Value      string // without quotes and escapes
	Start, End int
}

// Is reports whether t is the given sign, or the given keyword in any case.
func (t Token) Is(text string) bool {
	return (t.Kind == Word || t.Kind == Sign) && strings.EqualFold(t.Value, text)
}

// Scanner is a position in a text. Copy it to look ahead.
type Scanner struct {
	Text   string
	Offset int
	Hive   bool // a backslash in single or double quotes begins an escape
}

var dollarQuote = regexp.MustCompile(`^\$([A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$`)

// Peek returns the next token without consuming it.
func (s *Scanner) Peek() Token {
	ahead := *s
	return ahead.Next()
}

// Next consumes the next token, and the white space and comments before it.
func (s *Scanner) Next() Token {
	closed := s.SkipSpace()
	t, rest := Token{Start: s.Offset}, s.Text[s.Offset:]
	first, size := utf8.DecodeRuneInString(rest)
	switch {
	case !closed || rest == "":
	case first == '\'':
		t.Kind = String
		t.Value, size, closed = unquote(rest, s.Hive)
	case first == '"' || first == '`':
		t.Kind = Quoted
		t.Value, size, closed = unquote(rest, s.Hive && first == '"')
	case strings.HasPrefix(rest, "e'") || strings.HasPrefix(rest, "E'"):
		t.Kind = String
		t.Value, size, closed = unquote(rest[1:], true)
		size++
	case first == '$' && dollarQuote.MatchString(rest):
		quote := dollarQuote.FindString(rest)
		t.Value, _, closed = strings.Cut(rest[len(quote):], quote)
		t.Kind, size = String, len(t.Value)+2*len(quote)
	case first != '$' && inWord(first):
		size = len(rest) - len(strings.TrimLeftFunc(rest, inWord))
		t.Kind, t.Value = Word, rest[:size]
	default:
		t.Kind, t.Value = Sign, rest[:size]
	}
	if !closed {
		t.Kind, size = Unclosed, len(rest)
	}
	s.Offset += size
	t.End = s.Offset
	return t
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' || r == '$' }

// IsSpace includes the zero-width characters that DuckDB treats as spaces.
func IsSpace(r rune) bool {
	return unicode.IsSpace(r) || r >= 0x200b && r <= 0x200f || r == 0x2060 || r == 0xfeff
}

// SkipSpace consumes white space and comments. It returns false if it stopped at a comment that is
// not closed. Comments do not nest, as in Trino; they are removed before DuckDB sees a query.
func (s *Scanner) SkipSpace() bool {
	for {
		rest := strings.TrimLeftFunc(s.Text[s.Offset:], IsSpace)
		s.Offset = len(s.Text) - len(rest)
		switch {
		case strings.HasPrefix(rest, "--"):
			s.Offset = len(s.Text) - len(strings.TrimLeftFunc(rest, func(r rune) bool { return r != '\n' && r != '\r' }))
		case strings.HasPrefix(rest, "/*"):
			_, after, closed := strings.Cut(rest[2:], "*/")
			if !closed {
				return false
			}
			s.Offset = len(s.Text) - len(after)
		default:
			return true
		}
	}
}

// unquote reads up to the match of the first byte of text. A doubled quote stands for one.
func unquote(text string, escapes bool) (value string, size int, closed bool) {
	var b strings.Builder
	for quote, rest := text[0], text[1:]; rest != ""; {
		part, n := rest[:1], 1
		switch {
		case escapes && rest[0] == '\\' && len(rest) > 1:
			part, n = unescape(rest)
		case rest[0] != quote:
		case len(rest) > 1 && rest[1] == quote:
			n = 2
		default:
			return b.String(), len(text) - len(rest) + 1, true
		}
		b.WriteString(part)
		rest = rest[n:]
	}
	return "", 0, false
}

// unescape reads an escape such as \t, \001 or \u0001. As in Hive, an unknown one loses its backslash.
func unescape(text string) (value string, size int) {
	if r, _, tail, err := strconv.UnquoteChar(text, 0); err == nil && strings.Contains("bnrtu0123", text[1:2]) {
		return string(r), len(text) - len(tail)
	}
	if text[1] == '0' {
		return "\x00", 2
	}
	return text[1:2], 2
}

// Split returns the statements of a script, without their semicolons and leading comments.
func Split(script string) (statements []string) {
	for s := (Scanner{Text: script}); ; {
		s.Hive = false
		first := s.Next()
		if first.Kind == End {
			return statements
		}
		second, end := s.Peek(), first.Start
		s.Hive = first.Is("alter") || first.Is("create") && (second.Is("external") || second.Is("database") || second.Is("schema"))
		for t := first; t.Kind != End && !t.Is(";"); t = s.Next() {
			end = t.End
		}
		if end > first.Start {
			statements = append(statements, script[first.Start:end])
		}
	}
}
