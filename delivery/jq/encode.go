package jq

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// formatNumber prints the shortest digits that identify f, with an exponent where jq 1.6 has one.
func formatNumber(f float64) string {
	if math.IsNaN(f) {
		return "null"
	}
	f = max(-math.MaxFloat64, min(f, math.MaxFloat64))
	scientific := strconv.FormatFloat(f, 'e', -1, 64)
	mantissa, exponent, _ := strings.Cut(strings.TrimPrefix(scientific, "-"), "e")
	digits := max(1, len(mantissa)-1)
	if e, _ := strconv.Atoi(exponent); e < -4 || e >= digits+15 { // FormatFloat wrote a number
		return scientific
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// text builds a string, and counts its bytes before it takes them.
type text struct {
	m *machine
	b strings.Builder
}

func (t *text) write(s string) {
	t.m.alloc(len(s))
	t.b.WriteString(s)
}

func (t *text) String() string { return t.b.String() }

// escape writes s, with each byte for which replace returns something replaced by that.
func (t *text) escape(s string, replace func(c byte) string) {
	t.m.step(len(s) / 8)
	start := 0
	for i := range len(s) {
		if r := replace(s[i]); r != "" {
			t.write(s[start:i])
			t.write(r)
			start = i + 1
		}
	}
	t.write(s[start:])
}

func escapeJSON(c byte) string {
	if c >= ' ' && c != '"' && c != '\\' && c != 0x7f {
		return ""
	}
	if i := strings.IndexByte("\"\\\b\f\n\r\t", c); i >= 0 {
		return `\"\\\b\f\n\r\t`[2*i : 2*i+2]
	}
	return fmt.Sprintf(`\u%04x`, c)
}

// json writes v compactly. It stops soon after the text has reached limit bytes.
func (t *text) json(v any, limit int) {
	t.m.enter()
	defer t.m.leave()
	switch v := v.(type) {
	case nil:
		t.write("null")
	case bool:
		t.write(strconv.FormatBool(v))
	case float64:
		t.m.step(5)
		t.write(formatNumber(v))
	case string:
		t.write(`"`)
		t.escape(v[:min(len(v), limit)], escapeJSON)
		t.write(`"`)
	case []any:
		t.list("[", nil, v, "]", limit)
	case *object:
		t.list("{", v.keys, v.values, "}", limit)
	}
}

func (t *text) list(open string, keys []string, values []any, end string, limit int) {
	t.write(open)
	for i := 0; i < len(values) && t.b.Len() < limit; i++ {
		if i > 0 {
			t.write(",")
		}
		if keys != nil {
			t.json(keys[i], limit)
			t.write(":")
		}
		t.json(values[i], limit)
	}
	t.write(end)
}

func (m *machine) toJSON(v any) string {
	t := text{m: m}
	t.json(v, math.MaxInt)
	return t.String()
}

func (m *machine) toString(v any) string {
	if s, ok := v.(string); ok {
		return s
	}
	return m.toJSON(v)
}

// excerpt returns v as JSON of at most limit bytes, for an error message.
func (m *machine) excerpt(v any, limit int) string {
	t := text{m: m}
	t.json(v, limit+1)
	if s := t.String(); len(s) > limit {
		return s[:limit-3] + "..."
	}
	return t.String()
}
