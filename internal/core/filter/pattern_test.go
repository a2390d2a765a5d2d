package filter

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/stream"
)

func mustParse(t testing.TB, text string) *Pattern {
	t.Helper()
	p, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestParseRejectsBadPatterns(t *testing.T) {
	value := func(text string) string { return `{"data":{"v":["` + text + `"]}}` }
	for _, c := range [][2]string{
		{`status=failed`, "not valid JSON"},
		{value("\xff"), "not valid JSON"},
		{`{"status":["failed"]}`, `put fields of the payload under "data", or list values for partitionKey`},
		{`{"eventID":["a"]}`, `no such field as "eventID"`},
		{`{"data":{"a":[1]},"data":{"b":[2]}}`, `"data" appears twice`},
		{`{"$or":[{"data":{"a":[1],"\u0061":[2]}},{"partitionKey":["k"]}]}`, `"a" appears twice`},
		{value(strings.Repeat("x", MaxPatternBytes)), "the limit is 4096"},
		{value(strings.Repeat("\u2028", MaxPatternBytes/4)), "the limit is 4096"},
		{`{"data":` + strings.Repeat(`{"a":`, 200) + "[1]" + strings.Repeat("}", 201), "more than 100 fields"},
	} {
		if _, err := Parse(c[0]); stream.CodeOf(err) != stream.CodeValidation || !strings.Contains(err.Error(), c[1]) || len(err.Error()) > 1000 {
			t.Errorf("%.100s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestCanonicalIgnoresSpelling(t *testing.T) {
	const want = `{"data":{"a":["<é>"],"b":[12345678901234567891]},"partitionKey":["k"]}`
	got, err := Canonical(` {"partitionKey": ["k"], "data": {"b": [12345678901234567891], "a": ["<\u00e9>"]}}`)
	if got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestExamine(t *testing.T) {
	const hit, miss, text = `{"v":1}`, `{"v":2}`, "v=1"
	join := func(keysAndData ...string) string {
		var records []client.Record
		for i := 0; i < len(keysAndData); i += 2 {
			records = append(records, client.Record{PartitionKey: keysAndData[i], Data: []byte(keysAndData[i+1])})
		}
		return string(packing.Join(records))
	}
	compress := func(data string) string { return string(packing.Compress([]byte(data + strings.Repeat(" ", 500)))) }
	byKey, byData := mustParse(t, `{"partitionKey":["k"]}`), mustParse(t, `{"data":{"v":[1]}}`)
	both := mustParse(t, `{"partitionKey":["k"],"data":{"v":[1]}}`)
	for name, c := range map[string]struct {
		key, data string
		want      Verdict
	}{
		"a match":                       {"k", hit, Matched},
		"other data":                    {"k", miss, Unmatched},
		"text":                          {"k", text, NotJSON},
		"no data":                       {"k", "", NotJSON},
		"text with another key":         {"x", text, Unmatched},
		"compressed":                    {"k", compress(hit), Matched},
		"compressed and corrupt":        {"k", compress(hit)[:20], NotJSON},
		"an aggregate with a match":     {"x", join("k", text, "k", compress(hit), "k", miss), Matched},
		"an aggregate's own key":        {"k", join("x", hit), Unmatched},
		"conditions in two records":     {"k", join("k", miss, "x", hit), Unmatched},
		"an aggregate with text":        {"k", join("k", text, "k", miss), NotJSON},
		"an aggregate with a bad trail": {"k", join("k", hit) + "x", NotJSON},
	} {
		for _, patterns := range [][]*Pattern{{both}, {byKey, byData}} {
			if got, cost := Examine(stream.Record{PartitionKey: c.key, Data: []byte(c.data)}, patterns...); got != c.want || cost <= len(c.data) {
				t.Errorf("%s: verdict %d at cost %d, want %d", name, got, cost, c.want)
			}
		}
	}
	if got, _ := Examine(stream.Record{PartitionKey: "k", Data: []byte(text)}, byKey); got != Matched {
		t.Errorf("a pattern on the key gives verdict %d for text", got)
	}
}

// costly are patterns and records that take as much work as they can.
func costly() map[string][2]string {
	repeat := func(element string, bytes int) string {
		return strings.Repeat(element+",", bytes/(len(element)+1)) + element
	}
	list := func(rule string) string { return `{"data":{"v":[` + repeat(rule, 4000) + `]}}` }
	array := func(element string) string { return `{"v":[` + repeat(element, 1<<20) + `]}` }
	var fields []string
	for i := range maxFields - 1 {
		fields = append(fields, fmt.Sprintf(`"f%d":[{"exists":false}]`, i))
	}
	bomb := packing.Compress(bytes.Repeat([]byte(" "), stream.MaxRecordBytes))
	var bombs []client.Record
	for range 100 {
		bombs = append(bombs, client.Record{PartitionKey: "k", Data: bomb})
	}
	return map[string][2]string{
		"values":       {list(`1`), array(`2`)},
		"anything-but": {`{"data":{"v":[{"anything-but":[` + repeat("1", 4000) + `,2]}]}}`, array(`2`)},
		"exact":        {list(`9007199254740993`), array(`9007199254740992`)},
		"strings":      {list(`{"suffix":{"equals-ignore-case":"a"}}`), `{"v":[` + repeat(`"`+strings.Repeat("É", 1<<16)+`"`, 1<<20) + `]}`},
		"fields":       {`{"data":{` + strings.Join(fields, ",") + `}}`, `{` + repeat(`"\n":1`, 1<<19) + `}`},
		"compressed":   {list(`1`), string(packing.Join(bombs))},
	}
}

func TestExamineStopsAtItsLimit(t *testing.T) {
	for name, c := range costly() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, cost := Examine(stream.Record{Data: []byte(c[1])}, mustParse(t, c[0]))
			if got != Unexamined || cost < MaxRecordCost/2 || cost > 2*MaxRecordCost {
				t.Errorf("verdict %d at cost %d", got, cost)
			}
		})
	}
}

func FuzzValidJSON(f *testing.F) {
	for _, seed := range []string{
		``, ` `, `{}`, `[]`, `[}`, `{]`, `[1,]`, `{"a":1,}`, `{"a" 1}`, `{1:1}`, `[[],{}] `, `1 2`, `[1]]`, `-`, `-0.1E+2`, `01`, `1.`, `1e`, `tru`, `nul`,
		`"\u12aF\n"`, `"\u12"`, `"\u12aG"`, `"\u@000"`, `"\x"`, `"\`, "\"a tab \t in a string\"", "\"no UTF-8: \xff\xa2\xdc\"", `{"name": "more than \"eight\" bytes", "b": [null, false]}`,
		strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth), strings.Repeat("[", maxDepth+1) + strings.Repeat("]", maxDepth+1),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if got := validJSON(data); got != json.Valid(data) {
			t.Errorf("got %v for %q", got, data)
		}
	})
}

// A reader's pattern must mean what a trigger's does, also in its canonical form.
func FuzzExamine(f *testing.F) {
	for _, e := range examples() {
		first, _, _ := strings.Cut(e.pass, "|")
		f.Add(e.pattern, []byte(first))
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		canonical, err := Canonical(text)
		if err != nil || text == "" {
			return
		}
		trigger, err := Compile([]string{text})
		if err != nil {
			t.Fatal(err)
		}
		p := mustParse(t, canonical)
		got, _ := Examine(stream.Record{PartitionKey: "key", Data: data}, p)
		opened, _ := packing.Decompress(data)
		if p.String() != canonical || packing.Count(data) == 0 && got.Selected() != trigger.Match(metadata, opened) {
			t.Errorf("%s, or %s, gives verdict %d for %q", text, p, got, data)
		}
	})
}
