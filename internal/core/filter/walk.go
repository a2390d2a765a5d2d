package filter

import (
	"bytes"
	"encoding/json"
	"iter"
)

// The functions in this file walk valid JSON in place. A parsed tree would take about 40 times the
// size of a record that is one long array.

// elements yields a value or, if it is an array, the scalars and objects in it and its nested arrays.
func elements(value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for {
			var element []byte
			if element, value = cutValue(value, '[', ']'); element == nil || !yield(element) {
				return
			}
		}
	}
}

// members yields the quoted names and the values of an object, which may be nil.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for {
			var name, value []byte
			if name, object = cutValue(object, '{', '}'); name == nil {
				return
			}
			if value, object = cutValue(object, ':', ':'); !yield(name, value) {
				return
			}
		}
	}
}

// cutValue skips white space, commas and two other marks, and returns the next value, or nil at the end.
func cutValue(text []byte, mark, otherMark byte) (value, rest []byte) {
	for len(text) > 0 && (text[0] <= ' ' || text[0] == ',' || text[0] == mark || text[0] == otherMark) {
		text = text[1:]
	}
	if len(text) == 0 {
		return nil, nil
	}
	for i, depth := 0, 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i = plainEnd(text, i+1); text[i] != '"'; {
				i = plainEnd(text, i+2) // after an escape
			}
		case depth == 0 && (c <= ' ' || c == ',' || c == ':' || c == ']' || c == '}'):
			return text[:i], text[i:]
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return text, nil
}

func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var s string
	_ = json.Unmarshal(quoted, &s) // it is valid
	return []byte(s)
}
