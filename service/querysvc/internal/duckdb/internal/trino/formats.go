package trino

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	mysqlField  = regexp.MustCompile(`(?s)%.?`)
	mysqlFields = map[string]string{
		"%a": "%a", "%b": "%b", "%c": "%-m", "%d": "%d", "%e": "%-d", "%f": "%f", "%H": "%H", "%h": "%I", "%I": "%I",
		"%i": "%M", "%j": "%j", "%k": "%-H", "%l": "%-I", "%M": "%B", "%m": "%m", "%p": "%p", "%r": "%I:%M:%S %p",
		"%S": "%S", "%s": "%S", "%T": "%H:%M:%S", "%v": "%V", "%W": "%A", "%x": "%G", "%Y": "%Y", "%y": "%y", "%%": "%%",
	}
	jodaFields = map[string]string{
		"yyyy": "%Y", "YYYY": "%Y", "y": "%Y", "Y": "%Y", "yy": "%y", "YY": "%y", "xxxx": "%G", "ww": "%V",
		"M": "%-m", "MM": "%m", "MMM": "%b", "MMMM": "%B", "d": "%-d", "dd": "%d", "D": "%-j", "DDD": "%j",
		"e": "%u", "E": "%a", "EE": "%a", "EEE": "%a", "EEEE": "%A", "a": "%p", "H": "%-H", "HH": "%H", "h": "%-I", "hh": "%I",
		"m": "%-M", "mm": "%M", "s": "%-S", "ss": "%S", "SSS": "%g", "SSSSSS": "%f", "Z": "%z", "ZZ": "%z",
	}
)

// fromMySQL turns a pattern of date_format into one of strftime.
func fromMySQL(pattern string) (converted string, err error) {
	converted = mysqlField.ReplaceAllStringFunc(pattern, func(field string) string {
		if mysqlFields[field] == "" {
			err = fmt.Errorf("the format field %q is not supported", field)
		}
		return mysqlFields[field]
	})
	return converted, err
}

// fromJoda turns a pattern of format_datetime into one of strftime.
func fromJoda(pattern string) (string, error) {
	var out strings.Builder
	for quoted := false; pattern != ""; {
		n := 1
		switch c := pattern[0]; {
		case strings.HasPrefix(pattern, "''"):
			out.WriteByte(c)
			n = 2
		case c == '\'':
			quoted = !quoted
		case c == '%':
			out.WriteString("%%")
		case !quoted && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'):
			n = len(pattern) - len(strings.TrimLeft(pattern, pattern[:1]))
			field, ok := jodaFields[pattern[:n]]
			if !ok {
				return "", fmt.Errorf("the format field %q is not supported", pattern[:n])
			}
			out.WriteString(field)
		default:
			out.WriteByte(c)
		}
		pattern = pattern[n:]
	}
	return out.String(), nil
}
