package redshiftsql

import (
	"errors"
	"regexp"
	"strings"
)

type kind uint8

const (
	kindEnd kind = iota
	kindWord
	kindQuotedName
	kindString
	kindNumber
	kindSymbol // one byte
)

type token struct {
	kind       kind
	start, end int32
	closer     int32 // of an opening bracket, the index of the closing one; otherwise 0
}

var (
	numberPattern = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?`)
	// A string continues in a string on a later line, and keeps its kind of escapes there.
	continuation = regexp.MustCompile(`^[ \t\f\v]*(--[^\n\r]*)?[\n\r]([ \t\f\v\n\r]|--[^\n\r]*[\n\r])*'`)
)

func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' || c >= 0x80 }

// scan returns the first token at or after an offset. It must agree with PostgreSQL's lexer on what is a
// string, a name or a comment, because the check of read-only statements depends on that.
func scan(sql string, at int) (token, error) {
	at, err := skipSpace(sql, at)
	if err != nil || at == len(sql) {
		return token{start: int32(at), end: int32(at)}, err
	}
	rest, k, n := sql[at:], kindSymbol, 1
	switch c := rest[0]; {
	case c == '"':
		k, n = kindQuotedName, quotedLength(rest, 0, false)
	case c == '\'':
		k, n = kindString, quotedLength(rest, 0, false)
	case c|0x20 == 'e' && strings.HasPrefix(rest[1:], "'"):
		k, n = kindString, quotedLength(rest, 1, true)
	case isLetter(c):
		for k = kindWord; n < len(rest) && (isLetter(rest[n]) || isDigit(rest[n]) || rest[n] == '$'); {
			n++
		}
	case isDigit(c), c == '.' && len(rest) > 1 && isDigit(rest[1]):
		k, n = kindNumber, len(numberPattern.FindString(rest))
	case c == '$':
		if tag := dollarTag(rest); tag != "" {
			if k, n = kindString, strings.Index(rest[len(tag):], tag); n >= 0 {
				n += 2 * len(tag)
			}
		}
	}
	if n < 0 {
		return token{start: int32(at)}, errors.New("a quote is not closed")
	}
	return token{kind: k, start: int32(at), end: int32(at + n)}, nil
}

func skipSpace(sql string, at int) (int, error) {
	for at < len(sql) {
		switch rest := sql[at:]; {
		case strings.IndexByte(" \t\n\r\f\v", rest[0]) >= 0:
			at++
		case strings.HasPrefix(rest, "--"):
			n := strings.IndexAny(rest, "\n\r")
			if n < 0 {
				return len(sql), nil
			}
			at += n
		case strings.HasPrefix(rest, "/*"):
			n := 2
			for depth := 1; depth > 0; n++ {
				switch {
				case n+2 > len(rest):
					return at, errors.New("a comment is not closed")
				case rest[n:n+2] == "/*":
					depth, n = depth+1, n+1
				case rest[n:n+2] == "*/":
					depth, n = depth-1, n+1
				}
			}
			at += n
		default:
			return at, nil
		}
	}
	return at, nil
}

// quotedLength returns the offset after the quote that closes text[open], or -1.
func quotedLength(text string, open int, escapes bool) int {
	quote := text[open]
	for i := open + 1; i < len(text); i++ {
		switch {
		case escapes && text[i] == '\\', text[i] == quote && i+1 < len(text) && text[i+1] == quote:
			i++
		case text[i] == quote && escapes && continuation.MatchString(text[i+1:]):
			i += len(continuation.FindString(text[i+1:]))
		case text[i] == quote:
			return i + 1
		}
	}
	return -1
}

// dollarTag returns the $$ or $name$ that text begins with, or "".
func dollarTag(text string) string {
	n := 1
	for n < len(text) && (isLetter(text[n]) || n > 1 && isDigit(text[n])) {
		n++
	}
	if n < len(text) && text[n] == '$' {
		return text[:n+1]
	}
	return ""
}

// lowerASCII folds names as PostgreSQL does. It keeps all offsets.
func lowerASCII(text string) string {
	b := []byte(text)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] |= 0x20
		}
	}
	return string(b)
}
