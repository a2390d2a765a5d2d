package infer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/catalog"
)

func inferred(t *testing.T, records string) string {
	t.Helper()
	var s Schema
	if _, err := s.Read(strings.NewReader(records)); err != nil {
		t.Fatalf("%.200s: %v", records, err)
	}
	var lines []string
	for _, c := range s.Columns() {
		lines = append(lines, c.Name+" "+c.Type)
	}
	text := strings.Join(lines, "; ")
	if parsed, err := catalog.ParseColumns(strings.Join(lines, "\n")); err != nil || fmt.Sprint(parsed) != fmt.Sprint(s.Columns()) {
		t.Errorf("%q is read as %v, %v", text, parsed, err)
	}
	return text
}

func TestSchema(t *testing.T) {
	for _, c := range []struct{ records, want string }{
		{`{"Id": 1, "price": 2, "ok": true, "at": "2026-01-02"} {"id": 2, "price": 2.5, "note": null}`, "id bigint; price double; ok boolean; at string; note string"},
		{`{"n": 9223372036854775807}{"n": 9223372036854775808}`, "n decimal(38,0)"},
		{`{"a": 9007199254740992, "b": 9007199254740993, "c": 1e400}{"a": 0.5, "b": 0.5}`, "a double; b string; c string"},
		{`{"a": 0.10000000000000001, "b": 1.000000000000000056e-01, "c": 1234567890123456.71}`, "a double; b double; c string"},
		{`{"a": {"t": 1, "T": 2}, "b": {"t": 1}}{"b": {"T": 2}}`, "a map<string,bigint>; b struct<t:bigint>"},
		{`{"a": 1}{"a": "x"}{"a": 2}`, "a string"},
		{`{"a": {"b": 1, "c": [1, 2.5]}}{"a": {"d": [{"e": null}], "b": null}}`, "a struct<b:bigint,c:array<double>,d:array<struct<e:string>>>"},
		{`{"a": []}{"a": [[]]}{"a": [[1]]}`, "a array<array<bigint>>"},
		{`{"a": {}}`, "a map<string,string>"},
		{`{"a": {"x:y": 1}}{"a": {"b": 2.5}}`, "a map<string,double>"},
		{`{"a": {"b": {"c": 1}, "d": {"e": "x"}, "f g": {"c": true}}}`, "a map<string,struct<c:string,e:string>>"},
		{`{"a": {"--force": true}, "b": {"x\u00a0y": 1}, "c": {"/*": 1}}`, "a map<string,boolean>; b map<string,bigint>; c map<string,bigint>"},
		{`{"a": [1]}{"a": {"b": 1}}{"a": [[2]]}`, "a string"},
	} {
		if got := inferred(t, c.records); got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.records, got, c.want)
		}
	}
}

// Data that are used for keys fill no memory.
func TestManyKeys(t *testing.T) {
	var b strings.Builder
	for i := range 10 * maxMembers {
		fmt.Fprintf(&b, `{"by": {"user%d": {"n": %d}}}`+"\n", i, i)
	}
	if got := inferred(t, b.String()); got != "by map<string,struct<n:bigint>>" {
		t.Errorf("got %.300s", got)
	}
	var s Schema
	b.Reset()
	for i := range maxColumns + 1 {
		fmt.Fprintf(&b, `{"column%d": 1}`, i)
	}
	if n, err := s.Read(strings.NewReader(b.String())); err == nil || n != maxColumns {
		t.Errorf("%d records, %v", n, err)
	}
}

func TestDepth(t *testing.T) {
	deep := func(n int) string { return `{"a": ` + strings.Repeat("[", n) + strings.Repeat("]", n) + "}" }
	if got := inferred(t, deep(50)); !strings.HasSuffix(got, "<string"+strings.Repeat(">", maxDepth-1)) {
		t.Errorf("got %s", got)
	}
	var s Schema
	if _, err := s.Read(strings.NewReader(deep(1_000_000))); err == nil {
		t.Error("no end of it was seen")
	}
}

func TestNoRecords(t *testing.T) {
	for _, c := range []string{`[1]`, `{"a": 1`, `{"a": {"b"`, `{"a" 1}`, `{"a": 1} x`, `"a"`} {
		var s Schema
		if _, err := s.Read(strings.NewReader(c)); err == nil || err.Error() == "EOF" {
			t.Errorf("%s: %v", c, err)
		}
	}
}
