package redshiftsql

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Statement is the tokens of one statement. Its unexported methods take indexes of tokens, which may be out of range.
type Statement struct {
	sql, lower string
	tokens     []token
}

// span is the tokens from one index up to another, exclusive.
type span struct{ from, to int }

// Parse reads a statement that Split has returned.
func (src Source) Parse() (*Statement, error) {
	s := &Statement{sql: src.Text, lower: lowerASCII(src.Text)}
	var open []int
	for at := 0; ; {
		t, err := scan(s.sql, at)
		switch {
		case err != nil:
			return nil, err
		case t.kind == kindEnd && len(open) > 0:
			return nil, errors.New("a bracket is not closed")
		case t.kind == kindEnd:
			return s, nil
		case len(s.tokens) == maxTokens:
			return nil, fmt.Errorf("the statement has more than %d tokens; split it", maxTokens)
		}
		i := len(s.tokens)
		s.tokens, at = append(s.tokens, t), int(t.end)
		switch s.word(i) {
		case "(", "[":
			if open = append(open, i); len(open) > maxDepth {
				return nil, fmt.Errorf("the statement nests more than %d brackets", maxDepth)
			}
		case ")", "]":
			last := len(open) - 1
			if last < 0 || s.is(open[last], "(") != s.is(i, ")") {
				return nil, errors.New("a closing bracket has no opening one")
			}
			s.tokens[open[last]].closer, open = int32(i), open[:last]
		}
	}
}

func (s *Statement) token(i int) token {
	if i < 0 || i >= len(s.tokens) {
		return token{}
	}
	return s.tokens[i]
}

func (s *Statement) text(i int) string { return s.sql[s.token(i).start:s.token(i).end] }

// word returns a token in lower case. Quotes stay, so a quoted token equals no keyword.
func (s *Statement) word(i int) string { return s.lower[s.token(i).start:s.token(i).end] }

// is reports whether a token is one of the words.
func (s *Statement) is(i int, words ...string) bool { return slices.Contains(words, s.word(i)) }

// match reports whether the tokens from i on are the words.
func (s *Statement) match(i int, words ...string) bool {
	for n, word := range words {
		if s.word(i+n) != word {
			return false
		}
	}
	return true
}

// skip returns the index after the words if they are at i, and otherwise i. A final "(" stands for the whole bracket.
func (s *Statement) skip(i int, words ...string) int {
	if s.match(i, words...) {
		return s.next(i + len(words) - 1)
	}
	return i
}

// next returns the index after a token, or after the whole bracket that it opens.
func (s *Statement) next(i int) int { return max(i, int(s.token(i).closer)) + 1 }

// inside returns the content of the bracket that opens at i.
func (s *Statement) inside(i int) span { return span{i + 1, s.next(i) - 1} }

// afterName returns the index after a name that may be qualified.
func (s *Statement) afterName(i int) int {
	for s.is(i+1, ".") {
		i += 2
	}
	return s.next(i)
}

// name returns the identifier that a token spells, or "".
func (s *Statement) name(i int) string {
	switch text := s.text(i); s.token(i).kind {
	case kindWord:
		return s.word(i)
	case kindQuotedName:
		return strings.ReplaceAll(text[1:len(text)-1], `""`, `"`)
	}
	return ""
}

// literal returns the value of a string in plain single quotes.
func (s *Statement) literal(i int) (string, bool) {
	text := s.text(i)
	if !strings.HasPrefix(text, "'") {
		return "", false
	}
	return strings.ReplaceAll(text[1:len(text)-1], "''", "'"), true
}

// joined returns tokens without the space and comments between them.
func (s *Statement) joined(r span) string {
	var b strings.Builder
	for i := r.from; i < r.to; i++ {
		b.WriteString(s.text(i))
	}
	return b.String()
}

// list splits tokens at the commas outside brackets.
func (s *Statement) list(r span) (items []span) {
	from := r.from
	for i := from; i < r.to; i = s.next(i) {
		if s.is(i, ",") {
			items, from = append(items, span{from, i}), i+1
		}
	}
	return append(items, span{from, r.to})
}

// find returns the first of the keywords outside brackets, or r.to.
func (s *Statement) find(r span, keywords ...string) int {
	for i := r.from; i < r.to; i = s.next(i) {
		partOfExpression := s.match(i-1, "within", "group") || s.match(i-1, "distinct", "from")
		if s.is(i, keywords...) && !s.is(i-1, ".", "as") && !partOfExpression {
			return i
		}
	}
	return r.to
}
