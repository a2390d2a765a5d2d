package streamtable

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// normalize appends a valid JSON object, which may have NaN and Infinity, to line, without white space and with keys in lower case. It
// appends the object's shape to shape: the same text with the original keys, and with one fixed value
// for each type.
func normalize(line, shape, object []byte) (_, _ []byte) {
	for len(object) > 0 {
		token := object[:1]
		switch c := object[0]; {
		case c <= ' ':
		case c == '"':
			token = object[:stringSize(object)]
			if bytes.TrimLeft(object[len(token):], " \t\r\n")[0] == ':' {
				line, shape = appendKey(line, token), append(shape, token...)
			} else {
				line, shape = appendValue(line, token), append(shape, `""`...)
			}
		case c == 'N' || c == 'I' || c == '-' && object[1] == 'I':
			token = object[:bytes.IndexAny(object, ",]} \t\r\n")]
			line, shape = append(line, token...), append(shape, "0.5"...)
		case c == '-' || '0' <= c && c <= '9':
			token = object[:bytes.IndexAny(object, ",]} \t\r\n")]
			line, shape = appendNumber(line, shape, token)
		default:
			line, shape = append(line, c), append(shape, c)
		}
		object = object[len(token):]
	}
	return line, shape
}

func stringSize(text []byte) int {
	for i := 1; ; i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
}

func appendKey(line, key []byte) []byte {
	start := len(line)
	for _, c := range key {
		if c == '\\' || c >= 0x80 {
			return append(line[:start], quote(strings.ToLower(unquote(key)))...)
		}
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		line = append(line, c)
	}
	return line
}

// appendValue replaces unpaired surrogates, for which DuckDB would reject the whole line.
func appendValue(line, text []byte) []byte {
	if bytes.Contains(text, []byte(`\u`)) {
		text = quote(unquote(text))
	}
	return append(line, text...)
}

// appendNumber quotes a fraction that a double cannot keep, because DuckDB would round it even for a string column.
func appendNumber(line, shape, number []byte) (_, _ []byte) {
	fits, whole := hive.FitsDouble(string(number)), !bytes.ContainsAny(number, ".eE")
	switch {
	case fits && whole:
		return append(line, number...), append(shape, '0')
	case fits:
		return append(line, number...), append(shape, "0.5"...)
	case !whole:
		return append(line, quote(string(number))...), append(shape, `""`...)
	}
	if _, err := json.Number(number).Int64(); err == nil {
		return append(line, number...), append(shape, "9007199254740993"...) // a bigint that is no double
	}
	return append(line, number...), append(shape, number...)
}

func quote(text string) []byte {
	quoted, _ := json.Marshal(text) // a string always encodes
	return quoted
}

func unquote(valid []byte) (text string) {
	_ = json.Unmarshal(valid, &text) // the object has been validated
	return text
}
