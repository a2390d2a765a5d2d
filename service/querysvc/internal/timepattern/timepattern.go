// Package timepattern translates the Java date patterns in table properties to the formats of
// DuckDB's strftime and strptime.
package timepattern

import (
	"fmt"
	"strings"
)

var specifiers = map[string]string{
	"yyyy": "%Y", "uuuu": "%Y", "y": "%Y", "yy": "%y", "uu": "%y",
	"M": "%-m", "MM": "%m", "MMM": "%b", "MMMM": "%B",
	"d": "%-d", "dd": "%d", "D": "%-j", "DDD": "%j",
	"E": "%a", "EEE": "%a", "EEEE": "%A",
	"H": "%-H", "HH": "%H", "h": "%-I", "hh": "%I", "a": "%p",
	"m": "%-M", "mm": "%M", "s": "%-S", "ss": "%S",
	"SSS": "%g", "SSSSSS": "%f", "SSSSSSSSS": "%n",
	"Z": "%z", "ZZ": "%z", "X": "%z", "XX": "%z", "XXX": "%z",
}

// Format is a translated pattern.
type Format struct {
	Text    string // for strftime and strptime
	Letters string // the Java letter of each field, in order
}

// Translate converts a pattern such as "yyyy-MM-dd'T'HH". It rejects fields that DuckDB lacks.
func Translate(pattern string) (Format, error) {
	var text, letters strings.Builder
	quoted := false
	for rest := pattern; rest != ""; {
		c, n := rest[0], 1
		switch {
		case strings.HasPrefix(rest, "''"):
			text.WriteByte('\'')
			n = 2
		case c == '\'':
			quoted = !quoted
		case c == '%':
			text.WriteString("%%")
		case !quoted && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '['):
			n = len(rest) - len(strings.TrimLeft(rest, rest[:1]))
			specifier, ok := specifiers[rest[:n]]
			if !ok {
				return Format{}, fmt.Errorf("%.20q in the date pattern %.100q is not supported; the usual fields are yyyy, MM, dd, HH, mm and ss", rest[:n], pattern)
			}
			text.WriteString(specifier)
			letters.WriteByte(c)
		default:
			text.WriteByte(c)
		}
		rest = rest[n:]
	}
	switch {
	case quoted:
		return Format{}, fmt.Errorf("the date pattern %.100q lacks a closing quote", pattern)
	case letters.Len() == 0:
		return Format{}, fmt.Errorf("the date pattern %.100q has no fields", pattern)
	}
	return Format{text.String(), letters.String()}, nil
}
