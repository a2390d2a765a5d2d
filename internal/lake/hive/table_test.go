package hive

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/valyala/fastjson"
)

func wideStruct(fields int) string {
	names := make([]string, fields)
	for i := range names {
		names[i] = fmt.Sprintf("f%d:int", i)
	}
	return "struct<" + strings.Join(names, ",") + ">"
}

func listOf(element string, n int) string {
	return `{"c":[` + strings.Repeat(element+",", n-1) + element + `]}`
}

func TestExpansionLimits(t *testing.T) {
	wide := wideStruct(100)
	for name, c := range map[string]struct {
		kind, record string
		accepted     bool
	}{
		"just under":          {"array<" + wide + ">", listOf("{}", 9_800), true},
		"many numbers":        {"array<int>", listOf("0", 500_000), true},
		"a large non-column":  {"int", `{"x":` + listOf("{}", 1_000_000) + `}`, true},
		"one sparse row":      {wideStruct(2000), `{}`, true},
		"a repeated key":      {wide, `{` + strings.Repeat(`"c":{},`, 100_000) + `"c":{}}`, true},
		"empty structs":       {"array<" + wide + ">", listOf("{}", 300_000), false},
		"null structs":        {"array<" + wide + ">", listOf("null", 100_000), false},
		"empty lists":         {"array<array<" + wide + ">>", listOf("[]", 100_000), false},
		"empty strings":       {"array<" + wide + ">", listOf(`""`, 100_000), false},
		"implied lists":       {strings.Repeat("array<", 30) + "int" + strings.Repeat(">", 30), listOf("0", 100_000), false},
		"many objects":        {wide, strings.Repeat(`{"x":1}`, 9_000), false},
		"far beyond its size": {"array<" + wideStruct(2000) + ">", listOf("{}", 100), false},
	} {
		table, record := tableOf(t, c.kind, Reading{OpenX: true}), []byte(c.record)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := table.Rows(record)
		runtime.ReadMemStats(&after)
		if c.accepted != (err == nil) || err != nil && !strings.Contains(err.Error(), "expands to more than") {
			t.Errorf("%s: %v", name, err)
		}
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 64 {
			t.Errorf("%s: allocated %d MiB", name, allocated)
		}
	}
}

// The scanner accepts what fastjson accepts, and finds the same values.
func FuzzScan(f *testing.F) {
	for _, seed := range []string{
		` { "a\\" : [ 1e3, -inf, NaN, null, true, "\" \u00e9\ud83d\ude42" ], "" : { } } `, `"a\nb"`, `[1,]`, `{"a" 1}`, `{"a":1,}`, `"open\"`, `-`, `[-]`, `[-true]`, `nul`,
		strings.Repeat("[", 300) + strings.Repeat("]", 300), strings.Repeat("[", 301) + strings.Repeat("]", 301),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		v, rest, err := cut(data, 0)
		want, wantErr := fastjson.ParseBytes(data)
		if valid := err == nil && len(skipSpace(rest)) == 0; valid != (wantErr == nil) {
			t.Fatalf("%q: %v, but fastjson: %v", data, err, wantErr)
		}
		if wantErr == nil && (v.compact() != want.String() || v.isString() && v.text() != string(want.GetStringBytes())) {
			t.Errorf("%q is read as %q", data, v.compact())
		}
	})
}
