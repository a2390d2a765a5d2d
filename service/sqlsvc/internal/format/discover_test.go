package format

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestDiscover runs testdata/discover. The command "records" takes a record per line, and
// "object [truncated]" takes a file. Both replace <CR>, <LF>, <TAB> and <NUL>.
func TestDiscover(t *testing.T) {
	controls := strings.NewReplacer("<CR>", "\r", "<LF>", "\n", "<TAB>", "\t", "<NUL>", "\x00")
	datadriven.RunTest(t, "testdata/discover", func(t *testing.T, td *datadriven.TestData) string {
		if td.Cmd == "object" {
			return describe(DiscoverObject([]byte(controls.Replace(td.Input)), td.HasArg("truncated"), AWS))
		}
		var records [][]byte
		for line := range strings.SplitSeq(td.Input, "\n") {
			records = append(records, []byte(controls.Replace(line)))
		}
		return describe(Discover(records, AWS))
	})
}

func describe(d *Discovery, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	s := d.Schema
	lines := []string{fmt.Sprintf("%s %s %q", s.Format, s.Encoding, s.RowPath+s.ColumnDelimiter+s.RowDelimiter)}
	for _, c := range s.Columns {
		lines = append(lines, strings.TrimSpace(c.Name+" "+c.Type+" "+c.Mapping))
	}
	for _, row := range d.Rows {
		b, _ := json.Marshal(row)
		lines = append(lines, string(b))
	}
	return strings.Join(lines, "\n")
}

func TestDiscoveryLimits(t *testing.T) {
	var keys strings.Builder
	for i := range maxShapes + 10 {
		fmt.Fprintf(&keys, `"k%d":1,`, i)
	}
	for record, want := range map[string]string{
		`{"m":{` + keys.String() + `"z":1}}`:          "more than 1000 columns",
		strings.Repeat("1,", 5000):                    "more than 1000 columns",
		"[" + strings.Repeat("1,", 5000) + "1]":       "more than 1000 columns",
		strings.Repeat(`{"a":`, 5000):                 "levels of nesting",
		gzipped(`{"a":1}`):                            "gzip",
		`{"` + strings.Repeat("k", 100) + `":1}`:      "\n" + strings.Repeat("k", 100) + " INTEGER",
		`{"` + strings.Repeat("k", 101) + `":1}`:      "\nCOL_" + strings.Repeat("k", 96) + " INTEGER",
		`{"a":"` + strings.Repeat("x", 70_000) + `"}`: "VARCHAR(65534)",
	} {
		if got := describe(Discover([][]byte{[]byte(record)}, AWS)); !strings.Contains(got, want) {
			t.Errorf("%.40q: got %.200q, want %q", record, got, want)
		}
	}
	if d, err := DiscoverObject([]byte(gzipped(strings.Repeat(`{"a":1}`, 5000))), false, AWS); err != nil || len(d.Rows) != maxPreviewRows {
		t.Errorf("want %d rows, got %.200s", maxPreviewRows, describe(d, err))
	}
}
