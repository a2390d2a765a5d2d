package recordgen

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
)

const testLimit = 1 << 20

var testTime = time.Date(2027, 3, 4, 5, 6, 7, 8_009_000, time.FixedZone("", 3600))

// generate returns the first n records of a template.
func generate(t *testing.T, text string, kind Kind, n int) []string {
	t.Helper()
	template, err := Parse(text, kind, testLimit)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	s := NewState(1)
	s.Time, s.Key = testTime, "alice"
	records := make([]string, n)
	for i := range records {
		s.Number = uint64(i)
		if records[i] = string(template.Append(nil, s)); len(records[i]) > template.MaxBytes() {
			t.Fatalf("%s: %q is longer than the bound of %d", text, records[i], template.MaxBytes())
		}
	}
	return records
}

func TestActions(t *testing.T) {
	for _, c := range []struct {
		template, pattern string
		different         int // of 1,000 records; 0 if it varies
	}{
		{"plain }} text\n", "plain }} text\n", 1},
		{`{"a":{{ int 7 7 }}}`, `\{"a":7\}`, 1},
		{`{{{key}}}`, `\{alice\}`, 1},
		{`{{choice "{{"}}`, `\{\{`, 1},
		{`{{choice "a\"}}" "ü"}}`, `a"}}|ü`, 2},
		{"{{int -2 2}}", "-?[012]", 5},
		{"{{int -4000000000000000000 4000000000000000000}}", `-?\d+`, 1000},
		{"{{skewed 1 5}}", "[1-5]", 5},
		{"{{float -0.02 0.02}}", `-?0\.0[012]`, 5},
		{"{{float 0.991 1.019}}", `1\.0[01]`, 2},
		{"{{float 1 2 6}}", `[12]\.\d{6}`, 0},
		{"{{counter}}", `[1-9]\d*`, 1000},
		{"{{counter 5000}}", `5\d\d\d`, 1000},
		{"{{hex 17}}", "[0-9a-f]{17}", 1000},
		{"{{hex 0 1}}", "[0-9a-f]?", 17},
		{"{{letters 1}}", "[a-z]", 26},
		{"{{letters 20 25}}", "[a-z]{20,25}", 1000},
		{"{{words 2 3}}", "[a-z]+( [a-z]+){1,2}", 0},
		{"{{time}}", `2027-03-04T04:06:07\.008009Z`, 1},
		{"{{time iso-ms}}", `2027-03-04T04:06:07\.008Z`, 1},
		{"{{time unix}} {{time unix-ms}} {{time unix-us}}", "1804133167 1804133167008 1804133167008009", 1},
		{`[{{repeat 0 2 ", "}}x{{end}}]`, `\[(x|x, x)?\]`, 3},
		{`{{repeat 2}}{{repeat 3 "-"}}x{{end}}{{end}}`, "x-x-xx-x-x", 1},
		{"{{oneof}}a{{or}}{{or 2}}{{oneof}}b{{or}}c{{end}}{{end}}", "[abc]?", 4},
		{"{{perkey}}{{hex 8}}{{end}}", "[0-9a-f]{8}", 1},
		{"{{perkey}}x{{end}}{{hex 16}}", "x[0-9a-f]{16}", 1000},
	} {
		pattern, seen := regexp.MustCompile("^(?:"+c.pattern+")$"), map[string]bool{}
		for _, record := range generate(t, c.template, Text, 1000) {
			if seen[record] = true; !pattern.MatchString(record) {
				t.Fatalf("%s generated %q", c.template, record)
			}
		}
		if c.different > 0 && len(seen) != c.different {
			t.Errorf("%s generated %d different records, want %d", c.template, len(seen), c.different)
		}
	}
}

func TestShares(t *testing.T) {
	const draws = 20_000
	for template, want := range map[string]map[string]float64{
		`{{choice "a":6 "b" "c":2 "d" "e":10}}`: {"a": 0.3, "b": 0.05, "c": 0.1, "d": 0.05, "e": 0.5},
		"{{oneof 3}}a{{or}}b{{end}}":            {"a": 0.75, "b": 0.25},
		"{{skewed 1 7}}":                        {"1": 1. / 3, "2": 1. / 6, "7": 1. / 12},
	} {
		shares := map[string]float64{}
		for _, record := range generate(t, template, Text, draws) {
			shares[record] += 1. / draws
		}
		for record, share := range want {
			if math.Abs(shares[record]-share) > 0.015 {
				t.Errorf("%s: %q has a share of %.3f, want %.3f", template, record, shares[record], share)
			}
		}
	}
}

func TestUUIDs(t *testing.T) {
	seen := map[string]bool{}
	for _, text := range generate(t, "{{uuid}}", Text, 20_000) {
		id, err := uuid.Parse(text)
		if err != nil || id.Version() != 4 || id.Variant() != uuid.RFC4122 || id.String() != text || seen[text] {
			t.Fatalf("%q is not a new UUID of version 4: %v", text, err)
		}
		seen[text] = true
	}
}

func TestPerKeyDependsOnlyOnTheKey(t *testing.T) {
	template, err := Parse("{{perkey}}{{hex 16}}{{end}} {{perkey}}{{hex 16}}{{end}}", Text, testLimit)
	if err != nil {
		t.Fatal(err)
	}
	record := func(seed uint64, key string) string {
		s := NewState(seed)
		s.Key = key
		return string(template.Append(nil, s))
	}
	a := record(1, "a")
	if first, second, _ := strings.Cut(a, " "); a != record(2, "a") || a == record(1, "b") || first == second {
		t.Errorf("key a gives %s and %s, key b %s", a, record(2, "a"), record(1, "b"))
	}
}

func TestTimeFollowsTheRecord(t *testing.T) {
	template, err := Parse("{{time}}", Text, testLimit)
	if err != nil {
		t.Fatal(err)
	}
	s := NewState(1)
	for _, s.Time = range []time.Time{time.Unix(0, 0), testTime, testTime.Add(time.Microsecond), testTime.Add(time.Second)} {
		if got, err := time.Parse(time.RFC3339, string(template.Append(nil, s))); err != nil || !got.Equal(s.Time) {
			t.Errorf("%v became %v: %v", s.Time, got, err)
		}
	}
}

func TestJSONIsOneLine(t *testing.T) {
	got := generate(t, "{\n  \"a\": \"x {{key}} y\", \n\t\"b\": [\n    {{int 1 1}}\n  ]\n}", JSON, 1)[0]
	if want := `{"a": "x alice y","b": [1]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

var badTemplates = []struct {
	kind           Kind
	template, want string
}{
	{Text, "", "line 1, column 1: the template is empty"},
	{Text, "a\nüü {{uid}}", `line 2, column 6: unknown action "uid"; use choice, counter`},
	{Text, "a\xff", "line 1, column 2: the template is not valid UTF-8"},
	{Text, "x {{uuid", "line 1, column 3: this action is not closed"},
	{Text, "x {{uuid}\n}", "line 1, column 3: this action is not closed"},
	{Text, "{{int 1 {{uuid}}", "line 1, column 1: this action is not closed"},
	{Text, "{{}}", "line 1, column 1: an action must start with its name"},
	{Text, "{{uuid 4}}", "line 1, column 8: too many arguments; write {{uuid}}"},
	{Text, "{{int 1}}", "line 1, column 1: an argument is missing; write {{int MIN MAX}}"},
	{Text, "{{int 1, 5}}", `line 1, column 7: "1," is not a whole number`},
	{Text, "{{int 5 1}}", "line 1, column 9: 1 must be from 5 to"},
	{Text, "{{int 0 99999999999999999999}}", "line 1, column 9: 99999999999999999999 must be from 0 to"},
	{Text, "{{float 0 NaN}}", `line 1, column 11: "NaN" is not a number from 0`},
	{Text, "{{float 0.001 0.002}}", "line 1, column 1: no number with 2 decimals"},
	{Text, "{{choice}}", "line 1, column 1: an argument is missing"},
	{Text, "{{choice a b}}", `line 1, column 10: "a" must be in double quotes`},
	{Text, `{{choice "a}}`, "line 1, column 10: this string is not closed"},
	{Text, `{{choice "a":0}}`, "line 1, column 14: 0 must be from 1 to"},
	{Text, "{{time rfc}}", `line 1, column 8: unknown time format "rfc"`},
	{Text, "a{{end}}", "line 1, column 2: {{end}} is outside a block"},
	{Text, "\n{{repeat 2}}a", "line 2, column 1: {{repeat}} has no {{end}}"},
	{Text, "{{repeat 2}}a{{or}}b{{end}}", "line 1, column 14: {{or}} must be directly inside {{oneof}}"},
	{Text, "{{oneof}}a{{or x}}b{{end}}", `line 1, column 16: "x" is not a whole number; write {{or [WEIGHT]}}`},
	{Text, "{{oneof}}a{{end 1}}", "line 1, column 17: too many arguments"},
	{Text, strings.Repeat("{{perkey}}", MaxDepth+1), "line 1, column 161: blocks are nested more than 16 deep"},
	{Text, "{{hex 1048576}}x", "line 1, column 16: the output can exceed the limit of 1048576 bytes"},
	{Text, "{{repeat 2000}}{{repeat 2000}}x{{end}}{{end}}", "line 1, column 1: the output can exceed"},
	{Text, "{{repeat 999999}}{{repeat 999999}}{{end}}{{end}}", "line 1, column 1: the output can exceed"},
	{Key, "{{letters 0 5}}", "line 1, column 1: the template can generate an empty partition key"},
	{Key, "a{{key}}", "line 1, column 4: a key template cannot use {{key}}"},
	{JSON, "{\n  \"at\": {{time}}\n}", "line 2, column 9: the output is not JSON"},
	{JSON, "{\n  \"a\": {{int 1 9}}\n  \"b\": 1\n}", "line 3, column 3: the output is not JSON"},
	{JSON, `{"a": {{oneof 50}}1{{or}}x{{end}}}`, "line 1, column 7: the output is not JSON"},
	{JSON, `{"a": 1`, "line 1, column 7: the output is not JSON: unexpected end"},
}

func TestErrorsHavePositions(t *testing.T) {
	for _, c := range badTemplates {
		if _, err := Parse(c.template, c.kind, testLimit); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%q:\n got %v\nwant %s", c.template, err, c.want)
		}
	}
}

// FuzzParse checks that a fault has a position inside the template, and that a template without
// one keeps its bounds.
func FuzzParse(f *testing.F) {
	f.Add(EventsText, uint8(JSON))
	f.Add(`{{letters 1 3}}-{{float -1 1 3}}{{time unix}}{{repeat 0 2 ","}}{{hex 3}}{{end}}`, uint8(Key))
	for _, c := range badTemplates {
		f.Add(c.template, uint8(c.kind))
	}
	f.Fuzz(func(t *testing.T, text string, k uint8) {
		const limit = 4096
		kind := Kind(k % 3)
		template, err := Parse(text, kind, limit)
		if err != nil {
			lines := strings.Split(text, "\n")
			var e *Error
			if !errors.As(err, &e) || e.Line < 1 || e.Line > len(lines) || e.Column < 1 || e.Column > len(lines[e.Line-1])+1 {
				t.Fatalf("the error is not inside the template: %v", err)
			}
			return
		}
		s := NewState(uint64(k))
		s.Number, s.Time, s.Key = math.MaxInt64, testTime, strings.Repeat("k", MaxKeyBytes)
		for range 20 {
			out := template.Append(nil, s)
			if len(out) > template.MaxBytes() || template.MaxBytes() > limit || kind == Key && len(out) == 0 || !utf8.Valid(out) {
				t.Fatalf("generated %q, with a bound of %d", out, template.MaxBytes())
			}
		}
	})
}
