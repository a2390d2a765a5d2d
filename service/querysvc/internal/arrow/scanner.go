package arrow

import (
	"bytes"
	"regexp"
)

// scanner consumes DuckDB's text of a type or of a nested value.
type scanner struct{ rest []byte }

// delimiters end an element. DuckDB quotes every element that contains one.
const delimiters = ",]}="

func (s *scanner) take(prefix string) (found bool) {
	s.rest, found = bytes.CutPrefix(s.rest, []byte(prefix))
	return found
}

// until consumes the text before the first of some characters.
func (s *scanner) until(characters string) (text []byte) {
	end := bytes.IndexAny(s.rest, characters)
	if end < 0 {
		end = len(s.rest)
	}
	text, s.rest = s.rest[:end], s.rest[end:]
	return text
}

// match consumes an anchored pattern, and returns its groups or nil.
func (s *scanner) match(pattern *regexp.Regexp) [][]byte {
	groups := pattern.FindSubmatch(s.rest)
	if groups != nil {
		s.rest = s.rest[len(groups[0]):]
	}
	return groups
}

// null consumes NULL if that is the whole element.
func (s *scanner) null() bool {
	ahead := *s
	return ahead.take("NULL") && len(ahead.until(delimiters)) == 0 && s.take("NULL")
}

// scalar consumes an element that is either bare, or quoted with backslash escapes.
func (s *scanner) scalar() (text []byte, ok bool) {
	if !s.take("'") {
		return s.until(delimiters), true
	}
	for {
		if text = append(text, s.until(`'\`)...); s.take("'") {
			return text, true
		} else if len(s.rest) < 2 {
			return nil, false
		}
		text, s.rest = append(text, s.rest[1]), s.rest[2:]
	}
}

// sequence consumes elements between brackets.
func (s *scanner) sequence(opening, closing string, element func() bool) bool {
	ok := s.take(opening)
	for first := true; ok && !s.take(closing); first = false {
		ok = (first || s.take(", ")) && element()
	}
	return ok
}
