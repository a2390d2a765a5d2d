package jq

import (
	"encoding/base64"
	"fmt"
	"math"
	"net/url"
	"strings"
)

// format applies @name to v.
func (m *machine) format(name string, v any) (any, error) {
	t := &text{m: m}
	var err error
	switch name {
	case "text":
		return m.toString(v), nil
	case "json":
		return m.toJSON(v), nil
	case "html":
		t.escape(m.toString(v), escapeHTML)
	case "uri":
		t.escape(m.toString(v), escapeURI)
	case "urid": // not in jq 1.6, but existing delivery streams may use it
		s := m.toString(v)
		m.alloc(4 * len(s))
		decoded, err := url.PathUnescape(s)
		if err != nil {
			return nil, m.mismatch(s, "is not a valid URI encoding")
		}
		return validUTF8(decoded), nil
	case "csv":
		err = t.row(v, name, ",", `"`, escapeCSV)
	case "tsv":
		err = t.row(v, name, "\t", "", escapeTSV)
	case "sh":
		if _, ok := v.([]any); !ok {
			v = []any{v}
		}
		err = t.row(v, name, " ", "'", escapeShell)
	case "base64":
		s := m.toString(v)
		m.alloc(3 * len(s))
		return base64.StdEncoding.EncodeToString([]byte(s)), nil
	case "base64d":
		return m.decodeBase64(m.toString(v))
	default:
		err = m.throw("%s is not a valid format", name)
	}
	return t.String(), err
}

func (t *text) row(v any, format, separator, quote string, escape func(byte) string) error {
	cells, ok := v.([]any)
	if !ok {
		return t.m.mismatch(v, "cannot be "+format+"-formatted, only array")
	}
	for i, cell := range cells {
		if i > 0 {
			t.write(separator)
		}
		switch c := cell.(type) {
		case string:
			t.write(quote)
			t.escape(c, escape)
			t.write(quote)
		case []any, *object:
			if format == "sh" {
				return t.m.mismatch(c, "can not be escaped for shell")
			}
			return t.m.mismatch(c, "is not valid in a csv row")
		default:
			if f, _ := c.(float64); format == "sh" || c != nil && !math.IsNaN(f) {
				t.write(t.m.toJSON(c))
			}
		}
	}
	return nil
}

// escaper returns a function for text.escape. All of jq's escapers also write NUL as \0.
func escaper(special string, replacements ...string) func(byte) string {
	return func(c byte) string {
		if c == 0 {
			return `\0`
		}
		if i := strings.IndexByte(special, c); i >= 0 {
			return replacements[i]
		}
		return ""
	}
}

var (
	escapeHTML  = escaper(`<>&'"`, "&lt;", "&gt;", "&amp;", "&apos;", "&quot;")
	escapeCSV   = escaper(`"`, `""`)
	escapeTSV   = escaper("\t\r\n\\", `\t`, `\r`, `\n`, `\\`)
	escapeShell = escaper(`'`, `'\''`)
)

func escapeURI(c byte) string {
	if c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' || strings.IndexByte("-_.!~*'()", c) >= 0 {
		return ""
	}
	return fmt.Sprintf("%%%02X", c)
}

func (m *machine) decodeBase64(s string) (any, error) {
	m.alloc(4 * len(s))
	digits, _, _ := strings.Cut(s, "=")
	whole := digits
	if len(digits)%4 == 1 {
		whole += "A"
	}
	data, err := base64.RawStdEncoding.DecodeString(whole)
	switch {
	case err != nil || strings.ContainsAny(digits, "\r\n"):
		return nil, m.mismatch(s, "is not valid base64 data")
	case whole != digits:
		return nil, m.mismatch(s, "trailing base64 byte found")
	}
	return validUTF8(string(data)), nil
}
