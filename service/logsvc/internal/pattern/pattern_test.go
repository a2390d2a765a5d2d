package pattern

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	document = `{"type": "Update", "ip": "10.0.0.1", "n": 12.5, "id": 9007199254740993, "ok": true, "none": null, "a.b": "x\"y,", "empty": [ ],
		"users": [{"name": "ann", "id": 1}, {"name": "bob", "id": "2"}]}`
	access = `10.0.0.1 - ann [10/Oct/2020:13:25:15 -0700] "GET /a.html \"x\"" 404 1534` + "\n"
)

var examples = []struct {
	message      string
	match, other []string
}{
	{
		"[ERROR 400] BAD REQUEST",
		[]string{``, `" "`, `ERROR`, `BAD ERROR`, `"BAD REQUEST"`, `?WARN ?ERROR`, `ERROR -retry`, `- "no such"`, `?WARN BAD`, `%4\d{2}%`, `[]`, `[...]`},
		[]string{`error`, `ERROR GOOD`, `"REQUEST BAD"`, `?WARN ?INFO`, `ERROR -BAD`, `%^BAD%`, `{$.a NOT EXISTS}`},
	},
	{
		document,
		[]string{
			`{$.type=Update}`, `{ $.type = "U*d*e" }`, `{$.ip != 10.1.*}`, `{$.n > 1.2e1 && $.n <= 12.5}`, `{$.ok IS TRUE}`, `{$.none is null}`,
			`{$.x NOT EXISTS}`, `{$.users[1].name = bob}`, `{$.users[*].id = 2}`, `{$.* = %^Upd%}`, `{$.['a.b'] = "x\"y,"}`,
			`{$.n = 12.5 || $.n = 1 && $.n = 2}`, `{$.id = 9007199254740993}`, `{$.empty[0] NOT EXISTS}`,
		},
		[]string{
			`{$.type=Upd}`, `{$.type="Update*e"}`, `{$.x != 1}`, `{$.users = *}`, `{$.none = *}`, `{$.ok IS FALSE}`, `{$.none NOT EXISTS}`, `{$.type > 0}`,
			`{$.users[0].name = bob}`, `{($.n = 12.5 || $.n = 1) && $.n = 2}`, `{$.id = 9007199254740992}`, `{$.type.x = *}`, `{$[0] = *}`,
		},
	},
	{"2026-01-01T00:00:00Z\tid\tINFO\t{\"a\": 1}\n", []string{`{$.a = 1}`, `[time=*Z, id, level, event="{*}"]`}, []string{`{$.a = 2}`}},
	{`{"a": 1`, nil, []string{`{$.a = 1}`}},
	{
		access,
		[]string{
			`[ip, id, user, time, request = "GET *", status = 4*, size > 1000]`, `[..., status = 404 || status = 410, size]`, `[ip = %^10\.%, ...]`,
			`[ip, ..., (size < 2000 && ip != x)]`, `[first = 10.*, rest = *1534]`, `[,, user = ann, time = *-0700, ...]`,
		},
		[]string{`[..., status != 404, size]`, `[a, b, c, d, e, f, g, h]`, `[ip = 10.0.0.1]`, `[a, b, c, d, ..., e, f, g, h]`},
	},
}

func TestMatch(t *testing.T) {
	for _, e := range examples {
		for i, text := range slices.Concat(e.match, e.other) {
			if m, err := Compile(text); err != nil || m(e.message) != (i < len(e.match)) {
				t.Errorf("%s on %q: want %t; error: %v", text, e.message, i < len(e.match), err)
			}
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		`é "open`: "character 3: the quotation mark", `%a`: "no closing %", `%(%`: "missing closing )", `%a% %b% %c%`: "at most 2",
		`%(a{30}){30}%`: "expands", `?`: "a term", `{}`: "expected $", `{$ = 1}`: "selector", `{$.a}`: "expected =", `{$.a = 1`: "expected }",
		`{$.a > NaN}`: "not a number", `{$.a == 1}`: "a value", `{$.a[-1] = 1}`: "index", `{$.a IS x}`: "TRUE", `{$.a = 1} x`: "the end",
		`[a, a]`: "twice", `[..., a, ...]`: "twice", `[a = 1 || b = 2]`: "no field b", `[a`: "expected ]", `[a b]`: "expected =",
		"{" + strings.Repeat("(", 1000): "expected $", strings.Repeat("a", 1025): "at most 1024",
	} {
		if _, err := Compile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %q", text, err, want)
		}
	}
}

// FuzzMatch checks that no input panics, and compares the walk over JSON text with encoding/json.
func FuzzMatch(f *testing.F) {
	for _, e := range examples {
		for _, text := range e.match {
			f.Add(text, e.message)
		}
	}
	f.Fuzz(func(t *testing.T, text, message string) {
		if m, err := Compile(text); err == nil {
			m(message)
		}
		var members map[string]json.RawMessage
		if !utf8.ValidString(message) || json.Unmarshal([]byte(message), &members) != nil {
			return
		}
		for name, want := range members {
			if !anyAt(strings.Trim(message, spaces), []step{{container: '{', name: name}}, func(got string) bool { return got == string(want) }) {
				t.Errorf("member %q of %q is not found", name, message)
			}
		}
	})
}
