//go:build real

package spark

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// column has eight JSON values in ascending order. Each batch of records has three adjacent ones, so
// a filter can exclude some files and not others.
type column struct {
	name, typ string
	values    []string
}

var (
	times = []string{
		`"0001-01-01T00:00:00Z"`, `"1900-01-01T00:00:00.000900Z"`, `"1969-12-31T23:59:58.5Z"`, `"1970-01-01T00:00:00Z"`,
		`"2026-01-02T03:04:05Z"`, `"2026-01-02T03:04:05.000001Z"`, `"2026-12-31T23:59:59.999999Z"`, `"9999-12-31T23:59:59.999999Z"`,
	}
	prices = strings.Fields("-9999999.00 -1.29 -1.28 -0.01 0 1.27 1.28 9999999.99")
	floats = strings.Fields(`"-Infinity" -1e30 -0.1 -1e-30 0.1 0.3 16777217 "Infinity"`)

	primitives = []column{
		{"ok", "boolean", strings.Fields("false false false false true true true true")},
		{"i", "int", strings.Fields("-2147483648 -256 -17 -1 0 255 256 2147483647")},
		{"l", "bigint", strings.Fields("-9223372036854775808 -4294967296 -17 -1 1 4294967296 9007199254740993 9223372036854775807")},
		{"f", "float", floats},
		{"d", "double", floats},
		{"price", "decimal(9,2)", prices},
		{"tax", "decimal(9,2)", prices},
		{"mid", "decimal(18,4)", prices},
		{"huge", "decimal(38,10)", strings.Fields("-9999999999999999999999999999 -1e20 -1 -0.0000000001 0.0000000001 1 1e20 9999999999999999999999999999.9999999999")},
		{"s", "string", []string{
			`""`, `"a"`, `"aaaaaaaaaaaaaaaa"`, `"aaaaaaaaaaaaaaaaz"`, `"b` + strings.Repeat("é", 20) + `"`, `"漢字"`, `"\uff5e"`, `"` + strings.Repeat("🙂", 17) + `"`,
		}},
		{"b", "binary", strings.Fields(`"AA==" "AAE=" "fw==" "f/////////////////////////8=" "gA==" "gAA=" "/w==" "//////////////////////////8="`)},
		{"dt", "date", strings.Fields(`"0001-01-01" "1582-10-04" "1969-12-31" "1970-01-01" "2024-02-29" "2026-01-02" "2026-12-31" "9999-12-31"`)},
		{"ts", "timestamp", times},
		{"ntz", "timestamp_ntz", strings.Fields(strings.ReplaceAll(strings.Join(times, " "), "Z", ""))},
	}
	nested = []column{
		{"st", "struct<x:int,y:struct<z:string>>", strings.Fields(`{"x":0} {"x":1,"y":{}} {"x":2,"y":{"z":"a"}} {"x":3} {"x":4,"y":{"z":"b"}} {} {"x":6} {"x":7,"y":{"z":"c"}}`)},
		{"tags", "array<string>", strings.Fields(`[] ["a"] [null] ["a",null,""] [] ["b"] ["c"] ["d","e"]`)},
		{"m", "map<string,array<int>>", strings.Fields(`{} {"a":null} {"a":[]} {"a":[1,null],"b":[2]} {} {"c":[3]} {} {"d":[4]}`)},
	}
)

// batches returns the records of four batches. The first has only nulls. In the third, the first
// and the last floating-point values are NaN.
func batches(columns []column) (all [][]string) {
	id := 0
	for _, picks := range [][]int{{-1, -1}, {1, 0, 2}, {-2, 4, -1, 3, 2, -2}, {7, 5, 6, 6}} {
		var records []string
		for _, pick := range picks {
			id++
			text := fmt.Sprintf(`{"id":%d`, id)
			for _, c := range columns {
				if pick >= 0 {
					text += fmt.Sprintf(",%q:%s", c.name, c.values[pick])
				} else if pick == -2 && c.floating() {
					text += fmt.Sprintf(`,%q:"NaN"`, c.name)
				}
			}
			records = append(records, text+"}")
		}
		all = append(all, records)
	}
	return all
}

func (c column) floating() bool { return c.typ == "float" || c.typ == "double" }

// literal returns one of the column's values in SQL.
func (c column) literal(i int) string {
	text := c.values[i]
	_ = json.Unmarshal([]byte(text), &text) // a number or boolean stays as it is
	if c.typ == "binary" {
		return fmt.Sprintf("unbase64('%s')", text)
	}
	return fmt.Sprintf("CAST('%s' AS %s)", text, c.typ)
}

// filters returns conditions on the smallest and largest values of the batches.
func (c column) filters() []string {
	all := []string{
		c.name + " = " + c.literal(0), c.name + " = " + c.literal(3), c.name + " = " + c.literal(4), c.name + " >= " + c.literal(7),
		c.name + " < " + c.literal(4), c.name + " IS NULL",
	}
	if c.floating() {
		all = append(all, c.name+" = CAST('NaN' AS "+c.typ+")")
	}
	if c.typ == "string" {
		all = append(all, "startswith("+c.name+", "+c.literal(3)+")", "NOT startswith("+c.name+", 'a')")
	}
	return all
}

func schemaOf(columns []column) string {
	text := "id bigint"
	for _, c := range columns {
		text += ", " + c.name + " " + c.typ
	}
	return text
}

func namesOf(columns []column) string {
	text := "id"
	for _, c := range columns {
		text += ", " + c.name
	}
	return text
}

// expect creates the view "sent", in which Spark's own JSON reader parses the records.
func (l *lake) expect(t *testing.T, columns []column) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sent.json")
	if err := os.WriteFile(path, []byte(strings.Join(slices.Concat(batches(columns)...), "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	l.sql(t, "CREATE OR REPLACE TEMPORARY VIEW sent (%s) USING json OPTIONS (path '%s', mode 'FAILFAST')", schemaOf(columns), path)
}

// checkFilters checks that each filter selects the same rows from a table as from the view "sent",
// which has no statistics to go by. It returns the fewest files that one of the scans selected.
func (l *lake) checkFilters(t *testing.T, table string, filters []string) (fewestFiles int) {
	t.Helper()
	lists := make([]string, len(filters))
	for i, filter := range filters {
		lists[i] = "array_join(sort_array(collect_list(string(id)) FILTER (WHERE " + filter + ")), ' ')"
	}
	var files []int
	for i, want := range strings.Split(l.sql(t, "SELECT %s FROM sent", strings.Join(lists, ", ")).Rows[0], "|") {
		got := l.sql(t, "SELECT id FROM %s WHERE %s", table, filters[i])
		if want == "" || strings.Join(got.Rows, " ") != want {
			t.Errorf("%s WHERE %s has the IDs %v, want [%s]", table, filters[i], got.Rows, want)
		}
		files = append(files, got.Files)
	}
	return slices.Min(files)
}
