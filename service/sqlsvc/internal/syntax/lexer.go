package syntax

import (
	"encoding/hex"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

type tokenKind uint8

const (
	endToken     tokenKind = iota
	wordToken              // a keyword or an unquoted name, in upper case
	symbolToken            // an operator or punctuation
	quotedToken            // a quoted name
	numberToken            // without a sign
	stringToken            // unescaped
	unicodeToken           // U&'…', still with its escapes, because UESCAPE may follow
	binaryToken            // decoded
)

type token struct {
	Span
	kind     tokenKind
	text     string
	spelling string // text, before a word was converted to upper case
	closing  int    // for "(", the index of the matching ")", or 0
}

// is reports whether t is the given keyword or symbol.
func (t token) is(text string) bool {
	return (t.kind == wordToken || t.kind == symbolToken) && t.text == text
}

func (t token) String() string {
	switch t.kind {
	case endToken:
		return "the end of the code"
	case wordToken:
		return t.text
	case symbolToken:
		return "'" + t.text + "'"
	case quotedToken:
		return Quote(t.text)
	case numberToken:
		return "a number"
	}
	return "a string"
}

type lexer struct {
	rest              string
	start, last, next Pos // of the current token, the last character read, and the next one
	count             int // characters read
}

// tokenize returns the tokens of code. The last one is an endToken, located at the one before it.
func tokenize(code string) []token {
	first := Pos{1, 1}
	l := lexer{rest: code, next: first}
	end := token{Span: Span{first, first}}
	var tokens []token
	var open []int
	for l.skipSpace(); l.rest != ""; l.skipSpace() {
		var t token
		t.kind, t.text = l.token()
		t.Span, t.spelling = l.span(), t.text
		if t.kind == wordToken {
			t.text = strings.ToUpper(t.text)
		}
		if t.is("(") {
			open = append(open, len(tokens))
		} else if t.is(")") && len(open) > 0 {
			tokens[open[len(open)-1]].closing = len(tokens)
			open = open[:len(open)-1]
		}
		tokens, end.Span = append(tokens, t), t.Span
	}
	return append(tokens, end)
}

func (l *lexer) span() Span { return Span{l.start, l.last} }

// take consumes and returns the next n bytes.
func (l *lexer) take(n int) string {
	for i, r := range l.rest[:n] {
		l.last = l.next
		if l.count++; l.count > MaxCodeLength {
			panic(Errorf(Span{l.last, l.last}, "the code is longer than %d characters", MaxCodeLength))
		}
		if r == utf8.RuneError && !strings.HasPrefix(l.rest[i:], "\uFFFD") {
			panic(Errorf(Span{l.last, l.last}, "the code is not valid UTF-8"))
		}
		l.next.Column++
		if r == '\n' || r == '\r' && !strings.HasPrefix(l.rest[i:], "\r\n") {
			l.next = Pos{l.next.Line + 1, 1}
		}
	}
	taken := l.rest[:n]
	l.rest = l.rest[n:]
	return taken
}

func (l *lexer) takeWhile(matches func(rune) bool) string {
	return l.take(len(l.rest) - len(strings.TrimLeftFunc(l.rest, matches)))
}

// accept consumes the first of the prefixes that comes next, and returns it, or "".
func (l *lexer) accept(prefixes ...string) string {
	for _, prefix := range prefixes {
		if strings.HasPrefix(l.rest, prefix) {
			return l.take(len(prefix))
		}
	}
	return ""
}

func (l *lexer) skipSpace() {
	for {
		// Editors and web pages leave byte order marks and zero-width spaces in pasted code.
		l.takeWhile(func(r rune) bool { return unicode.IsSpace(r) || r == '\uFEFF' || r == '\u200B' })
		l.start = l.next
		switch l.accept("--", "//", "/*") {
		case "":
			return
		case "/*":
			if strings.TrimLeftFunc(l.rest, unicode.IsSpace) == "" {
				continue // an unclosed comment that is empty hides no code
			}
			end := strings.Index(l.rest, "*/")
			if end < 0 {
				panic(Errorf(l.span(), "this comment has no closing */"))
			}
			l.take(end + 2)
		default:
			l.takeWhile(func(r rune) bool { return r != '\n' && r != '\r' })
		}
	}
}

func isDigit(r rune) bool     { return r >= '0' && r <= '9' }
func isWordStart(r rune) bool { return r == '_' || unicode.IsLetter(r) }
func isWordPart(r rune) bool  { return isWordStart(r) || unicode.IsDigit(r) || r == '$' }

// digitAfter reports whether the input continues with one of the prefixes and then a digit.
func (l *lexer) digitAfter(prefixes ...string) bool {
	for _, prefix := range prefixes {
		if rest, ok := strings.CutPrefix(l.rest, prefix); ok && rest != "" && isDigit(rune(rest[0])) {
			return true
		}
	}
	return false
}

func (l *lexer) token() (tokenKind, string) {
	r, size := utf8.DecodeRuneInString(l.rest)
	switch {
	case l.accept("'", "N'", "n'") != "":
		return stringToken, l.quoted("'")
	case l.accept("U&'", "u&'") != "":
		return unicodeToken, l.quoted("'")
	case l.accept("X'", "x'") != "":
		decoded, err := hex.DecodeString(strings.ReplaceAll(l.quoted("'"), " ", ""))
		if err != nil {
			panic(Errorf(l.span(), "a binary literal needs an even number of hexadecimal digits"))
		}
		return binaryToken, string(decoded)
	case l.accept(`"`) != "":
		return quotedToken, l.checkName(l.quoted(`"`))
	case isWordStart(r):
		return wordToken, l.checkName(l.takeWhile(isWordPart))
	case l.digitAfter("", "."):
		return numberToken, l.number()
	}
	if symbol := l.accept("<>", "!=", "<=", ">=", "||"); symbol != "" {
		return symbolToken, symbol
	}
	symbol := l.take(size)
	if !strings.Contains("(),;.*/+-=<>", symbol) {
		panic(Errorf(l.span(), "unexpected character %q%s", r, characterHint(r)))
	}
	return symbolToken, symbol
}

func characterHint(r rune) string {
	switch r {
	case '%':
		return "; use MOD(a, b) for a remainder"
	case '`', '[', '“', '”':
		return `; quote names with "`
	case '‘', '’':
		return "; quote strings with '"
	case '$', '{':
		return "; is this a template variable that was not replaced?"
	}
	return ""
}

func (l *lexer) number() string {
	text := l.takeWhile(isDigit) + l.accept(".") + l.takeWhile(isDigit)
	if exponents := []string{"e+", "e-", "E+", "E-", "e", "E"}; l.digitAfter(exponents...) {
		text += l.accept(exponents...) + l.takeWhile(isDigit)
	}
	return text
}

// quoted reads up to the closing quote. Two quotes stand for one.
func (l *lexer) quoted(quote string) string {
	opening := l.span()
	var text strings.Builder
	for {
		end := strings.Index(l.rest, quote)
		if end < 0 {
			panic(Errorf(opening, "this %s has no closing %s", quote, quote))
		}
		text.WriteString(l.take(end + 1)[:end])
		if l.accept(quote) == "" {
			return text.String()
		}
		text.WriteString(quote)
	}
}

func (l *lexer) checkName(name string) string {
	if name == "" {
		panic(Errorf(l.span(), "a name cannot be empty; an empty string is written ''"))
	}
	if utf8.RuneCountInString(name) > MaxNameLength {
		panic(Errorf(l.span(), "this name is longer than %d characters", MaxNameLength))
	}
	return name
}

// unescapeUnicode replaces \XXXX and \+XXXXXX in a U&'…' literal, whose escape character is given.
func unescapeUnicode(at Span, text, escape string) string {
	var units []uint16 // UTF-16, so that two escapes can form a surrogate pair
	for {
		plain, rest, found := strings.Cut(text, escape)
		units = append(units, utf16.Encode([]rune(plain))...)
		if !found {
			return string(utf16.Decode(units))
		}
		if after, doubled := strings.CutPrefix(rest, escape); doubled {
			units, text = append(units, utf16.Encode([]rune(escape))...), after
			continue
		}
		digits := 4
		if after, long := strings.CutPrefix(rest, "+"); long {
			digits, rest = 6, after
		}
		code, err := strconv.ParseUint(rest[:min(digits, len(rest))], 16, 32)
		if err != nil || len(rest) < digits || code > unicode.MaxRune {
			panic(Errorf(at, "invalid Unicode escape; write %sXXXX or %s+XXXXXX in hexadecimal", escape, escape))
		}
		if text = rest[digits:]; digits == 4 {
			units = append(units, uint16(code))
		} else {
			units = utf16.AppendRune(units, rune(code))
		}
	}
}
