package expr

import (
	"strings"
	"unicode/utf8"
)

type tokenKind uint8

const (
	tokenEnd    tokenKind = iota
	tokenWord             // an attribute or function name
	tokenName             // #name
	tokenValue            // :value
	tokenIndex            // digits
	tokenSymbol           // a keyword, an operator, or any other character
)

type token struct {
	kind       tokenKind
	text       string // keywords are in upper case
	start, end int    // offsets in the source
}

var keywords = [...]string{"AND", "OR", "NOT", "BETWEEN", "IN", "SET", "REMOVE", "ADD", "DELETE"}

// scan returns the first token at or after an offset. It cannot fail: an illegal character is a
// symbol that no rule of the grammar accepts.
func scan(source string, offset int) token {
	start := skipWhile(source, offset, isSpace)
	if start == len(source) {
		return token{start: start, end: start}
	}
	c, rest := source[start], source[start+1:]
	kind, end := tokenSymbol, start+1
	switch wordFollows := rest != "" && isWordByte(rest[0]); {
	case isLetter(c):
		kind, end = tokenWord, skipWhile(source, end, isWordByte)
		for _, keyword := range keywords {
			if len(keyword) == end-start && strings.EqualFold(keyword, source[start:end]) {
				return token{tokenSymbol, keyword, start, end}
			}
		}
	case c == '#' && wordFollows:
		kind, end = tokenName, skipWhile(source, end, isWordByte)
	case c == ':' && wordFollows:
		kind, end = tokenValue, skipWhile(source, end, isWordByte)
	case c == '0': // an index has no leading zeros
		kind = tokenIndex
	case isDigit(c):
		kind, end = tokenIndex, skipWhile(source, end, isDigit)
	case (c == '<' || c == '>') && strings.HasPrefix(rest, "="), c == '<' && strings.HasPrefix(rest, ">"):
		end++
	case c >= utf8.RuneSelf:
		_, width := utf8.DecodeRuneInString(source[start:])
		end = start + width
	}
	return token{kind, source[start:end], start, end}
}

func skipWhile(s string, i int, matches func(byte) bool) int {
	for i < len(s) && matches(s[i]) {
		i++
	}
	return i
}

func isSpace(c byte) bool    { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }
func isDigit(c byte) bool    { return '0' <= c && c <= '9' }
func isLetter(c byte) bool   { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }
func isWordByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' }
