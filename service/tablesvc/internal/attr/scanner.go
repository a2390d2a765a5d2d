package attr

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

var errSyntax = malformed("An attribute value is not well-formed JSON")

// scanner reads JSON tokens. The first error empties the input, which ends every loop over it.
type scanner struct {
	rest string
	err  error
}

func (s *scanner) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.rest = ""
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.rest != ""; s.rest = s.rest[1:] {
		if c := s.rest[0]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// take consumes the token if it is next.
func (s *scanner) take(token string) (found bool) {
	if s.peek() == token[0] {
		s.rest, found = strings.CutPrefix(s.rest, token)
	}
	return found
}

// end checks that nothing is left and returns the first error.
func (s *scanner) end() error {
	if s.peek(); s.rest != "" {
		s.fail(errSyntax)
	}
	return s.err
}

// mismatch fails because the next value does not have the wanted JSON type.
func (s *scanner) mismatch(want string) {
	switch s.peek() {
	case '{':
		s.fail(malformed("Start of structure or map found where not expected"))
	case '[':
		s.fail(malformed("Start of list found where not expected"))
	default:
		s.fail(malformed("Unexpected value type in payload: expected " + want))
	}
}

// sequence reads an array or object and calls element at the start of each element.
func (s *scanner) sequence(opening, closing, want string, element func()) {
	if !s.take(opening) {
		s.mismatch(want)
		return
	}
	if s.take(closing) {
		return
	}
	for element(); s.take(","); {
		element()
	}
	if !s.take(closing) {
		s.fail(errSyntax)
	}
}

func (s *scanner) array(element func()) { s.sequence("[", "]", "a list", element) }

func (s *scanner) object(member func(name string)) {
	s.sequence("{", "}", "a map", func() {
		if name := s.text(); s.take(":") {
			member(name)
		} else {
			s.fail(errSyntax)
		}
	})
}

func (s *scanner) text() string {
	if s.peek() != '"' {
		s.mismatch("a string")
		return ""
	}
	end, escaped := 1+plainLength(s.rest[1:]), false
	for end+1 < len(s.rest) && s.rest[end] == '\\' {
		end, escaped = end+2+plainLength(s.rest[end+2:]), true
	}
	if end == len(s.rest) || s.rest[end] != '"' || !utf8.ValidString(s.rest[:end]) {
		s.fail(errSyntax)
		return ""
	}
	quoted := s.rest[:end+1]
	if s.rest = s.rest[end+1:]; !escaped {
		return quoted[1:end]
	}
	var text string
	if json.Unmarshal([]byte(quoted), &text) != nil {
		s.fail(errSyntax)
	}
	return text
}

func (s *scanner) boolean() bool {
	if s.take("true") {
		return true
	}
	if !s.take("false") {
		s.mismatch("a boolean")
	}
	return false
}

// skip consumes a value of any type.
func (s *scanner) skip() {
	decoder := json.NewDecoder(strings.NewReader(s.rest))
	if decoder.Decode(new(json.RawMessage)) != nil {
		s.fail(errSyntax)
		return
	}
	s.rest = s.rest[decoder.InputOffset():]
}
