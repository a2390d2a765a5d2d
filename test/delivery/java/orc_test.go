//go:build faults

package java

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/convert/orc"
	"github.com/runnel-io/runnel/internal/lake/hive"
)

// column is one with values that the reader prints as they are written here.
type column struct {
	name, kind string
	values     []string
}

var columns = []column{
	{"ok", "boolean", []string{"true", "false", "false"}},
	{"tiny", "tinyint", []string{"-128", "127", "0", "0", "0", "0"}},
	{"small", "smallint", []string{"-32768", "32767"}},
	{"whole", "int", []string{"-2147483648", "2147483647", "1", "2", "3", "4"}},
	{"large", "bigint", []string{"-9223372036854775808", "9223372036854775807", "9223372036854775806", "9223372036854775805"}},
	{"f", "float", []string{"1.5", "-0.25"}},
	{"d", "double", []string{"0.1", "-1.0E300"}},
	{"price", "decimal(9,2)", []string{`"12.34"`, `"-0.01"`, `"0.00"`}},
	{"huge", "decimal(38,10)", []string{`"-9999999999999999999999999999.9999999999"`, `"1234567890123456789.0000000001"`}},
	{"name", "string", []string{`""`, `"é 漢字 🙂"`, `"plain"`}},
	{"code", "varchar(3)", []string{`"abc"`, `"é"`}},
	{"letters", "char(2)", []string{`"ab"`, `"éü"`}},
	{"bytes", "binary", []string{`"bytes"`, `""`}},
	{"day", "date", []string{`"2026-01-02"`, `"1969-12-31"`, `"9999-12-31"`, `"1582-10-10"`, `"0001-01-01"`}},
	{"at", "timestamp", []string{
		`"2026-01-02T03:04:05Z"`, `"2026-01-02T03:04:05.000001Z"`, `"2014-12-31T23:59:59.100Z"`, `"1970-01-01T00:00:00.500Z"`,
		`"1969-12-31T23:59:58.500Z"`, `"1900-01-01T00:00:00.000900Z"`, `"9999-12-31T23:59:59.999999Z"`, `"0001-01-01T00:00:00Z"`,
	}},
	{"tags", "array<string>", []string{`[]`, `["a",null,""]`}},
	{"deep", "array<array<int>>", []string{`[[1,2],[],null]`, `[]`}},
	{"m", "map<string,struct<x:bigint,y:array<int>>>", []string{`{}`, `{"k":{"x":1,"y":[1]},"l":null}`}},
	{"nested", "struct<a:int,b:struct<c:string>>", []string{`{"a":null,"b":null}`, `{"a":1,"b":{"c":"x"}}`}},
}

func schema() string {
	text := "struct<id:bigint"
	for _, c := range columns {
		text += "," + c.name + ":" + c.kind
	}
	return text + ">"
}

// rows makes so many. value tells which of its values a column has in a row; less than 0 is null.
func rows(n int, value func(row, column int) int) (all []string) {
	for row := range n {
		text := fmt.Sprintf(`{"id":%d`, row)
		for i, c := range columns {
			v := "null"
			if which := value(row, i); which >= 0 {
				v = c.values[which%len(c.values)]
			}
			text += fmt.Sprintf(",%q:%s", c.name, v)
		}
		all = append(all, text+"}")
	}
	return all
}

func written(t *testing.T, cfg orc.Config, records []string) []byte {
	t.Helper()
	var err error
	if cfg.Columns, err = hive.Parse(schema()); err != nil {
		t.Fatal(err)
	}
	format, err := orc.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	table, err := hive.NewTable(cfg.Columns, hive.Reading{})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := format.Open(&b)
	for _, r := range records {
		made, err := table.Rows([]byte(r))
		if err == nil {
			err = w.Write(made[0], len(r))
		}
		if err != nil {
			t.Fatalf("%s: %v", r, err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// What the library of Hive, Spark and Flink finds is what was in the JSON, wherever it runs.
func TestORC(t *testing.T) {
	contents := map[string][]string{
		"mixed":  rows(5000, func(row, column int) int { return (row+column)%11 - 1 }),
		"runs":   rows(5000, func(row, _ int) int { return row/300 - 1 }),
		"nulls":  rows(10, func(int, int) int { return -1 }),
		"firsts": rows(10, func(int, int) int { return 0 }), // texts and lists that are all empty
		"none":   nil,
	}
	dir, want := t.TempDir(), map[string][]string{}
	args := with(t, "orc", "-Duser.timezone=America/St_Johns", "orc/Rows.java")
	for _, cfg := range []orc.Config{
		{Compression: "NONE", StripeBytes: 100 << 10},
		{Compression: "SNAPPY", StripeBytes: 64 << 20},
		{Compression: "ZLIB", StripeBytes: 64 << 20},
		{Compression: "ZLIB", StripeBytes: 100 << 10, Old: true},
	} {
		version := map[bool]string{false: "0.12", true: "0.11"}[cfg.Old]
		for name, records := range contents {
			file := filepath.Join(dir, name+"-"+cfg.Compression+"-"+version)
			if err := os.WriteFile(file, written(t, cfg, records), 0o600); err != nil {
				t.Fatal(err)
			}
			args = append(args, file)
			want[file] = append([]string{fmt.Sprint(cfg.Compression, " ", version, " ", len(records), " ", schema())}, records...)
		}
	}
	run(t, args)
	for file, lines := range want {
		text, err := os.ReadFile(file + ".rows")
		got := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
		if err != nil || len(got) != len(lines) {
			t.Errorf("%s: %d lines, want %d: %v", filepath.Base(file), len(got), len(lines), err)
			continue
		}
		for i := range lines {
			if got[i] != lines[i] {
				t.Errorf("%s, line %d:\n got %s\nwant %s", filepath.Base(file), i, got[i], lines[i])
				break
			}
		}
	}
}
