// Package sqltext splits SQL into tokens, so that parts of it can be replaced. It does not decide
// what is allowed: DuckDB parses the edited text, and that syntax tree is checked.
package sqltext

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/internal/lib/sqltoken"
)

// Kind classifies a token.
type Kind uint8

// The kinds of tokens.
const (
	Symbol Kind = iota // one byte of punctuation or of an operator
	Word
	QuotedName
	String
	Number
	Unterminated // a string, name or comment that reaches the end of the text
)

// Token is a piece of SQL other than white space and comments.
type Token struct {
	Kind  Kind
	Text  string
	Start int // offset in bytes
	Close int // for an opening bracket, the index of the closing one; otherwise 0
}

// End returns the offset after the token.
func (t Token) End() int { return t.Start + len(t.Text) }

// Tokens is a text as tokens.
type Tokens []Token

// Is reports whether token i exists and is one of the given lower-case words or symbols.
func (ts Tokens) Is(i int, texts ...string) bool {
	for _, text := range texts {
		if i >= 0 && i < len(ts) && len(text) == len(ts[i].Text) && Lower(ts[i].Text) == text {
			return true
		}
	}
	return false
}

var number = regexp.MustCompile(`^(\d[\d_]*\.?\d*|\.\d+)([eE][-+]?\d+)?`)

// Split returns the tokens of sql.
func Split(sql string) Tokens {
	var tokens Tokens
	var open []int
	for s := (sqltoken.Scanner{Text: sql}); ; {
		if s.SkipSpace(); s.Offset == len(sql) {
			return tokens
		}
		kind, n := next(sql[s.Offset:])
		text := sql[s.Offset : s.Offset+n]
		switch text {
		case "(", "[", "{":
			open = append(open, len(tokens))
		case ")", "]", "}":
			if last := len(open) - 1; last >= 0 {
				tokens[open[last]].Close = len(tokens)
				open = open[:last]
			}
		}
		tokens = append(tokens, Token{Kind: kind, Text: text, Start: s.Offset})
		s.Offset += n
	}
}

var kinds = map[sqltoken.Kind]Kind{sqltoken.Sign: Symbol, sqltoken.String: String, sqltoken.Quoted: QuotedName, sqltoken.Unclosed: Unterminated}

// next measures the token that s begins with. Quotes and comments are left to sqltoken, so that they end
// where they did for the statement's parser. Numbers and words differ from those of Hive DDL.
func next(s string) (Kind, int) {
	switch c := s[0]; {
	case strings.IndexByte("'\"`$/", c) >= 0, strings.HasPrefix(s, "e'"), strings.HasPrefix(s, "E'"):
		t := (&sqltoken.Scanner{Text: s}).Next()
		return kinds[t.Kind], t.End
	case c == '.' || c >= '0' && c <= '9':
		if n := len(number.FindString(s)); n > 0 {
			return Number, n
		}
	case c >= utf8.RuneSelf || !endsWord(rune(c)):
		if n := strings.IndexFunc(s, endsWord); n >= 0 {
			return Word, n
		}
		return Word, len(s)
	}
	return Symbol, 1
}

func endsWord(r rune) bool {
	return sqltoken.IsSpace(r) || r < utf8.RuneSelf && r != '_' && r != '$' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// Lower folds ASCII letters only, as DuckDB does when it compares names.
func Lower(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

// Quote returns s as a string literal.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// Unquote returns the value of sql if it is one plain string literal, possibly in parentheses.
func Unquote(sql string) (string, bool) {
	tokens := Split(strings.Trim(sql, "() \n"))
	if len(tokens) != 1 || tokens[0].Kind != String || tokens[0].Text[0] != '\'' {
		return "", false
	}
	text := tokens[0].Text
	return strings.ReplaceAll(text[1:len(text)-1], "''", "'"), true
}
