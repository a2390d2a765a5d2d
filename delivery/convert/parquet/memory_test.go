package parquet

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

func liveBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the library's pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func formatOf(t *testing.T, columns int, field hive.Field) *Format {
	t.Helper()
	all := &hive.Type{Kind: hive.Struct}
	for i := range columns {
		field.Name = fmt.Sprint("c", i)
		all.Fields = append(all.Fields, field)
	}
	f, err := New(Config{Columns: all, Compression: "SNAPPY", PageBytes: 1 << 20, GroupBytes: 2 << 20})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// What a writer holds depends on the size of a row group, not on the number of columns or rows.
func TestMemoryOfAFile(t *testing.T) {
	number := &hive.Type{Kind: hive.BigInt}
	long := slices.Repeat([]any{int64(0)}, 20_000)
	for name, c := range map[string]struct {
		columns, rows int
		field         hive.Field
		fill          func(row []any, n int)
	}{
		"a long list in each column in turn": {40, 40, hive.Field{Type: &hive.Type{Kind: hive.Array, Element: number}}, func(row []any, n int) { row[n] = long }},
		"nulls in many columns":              {200, 15_000, hive.Field{Type: number}, func([]any, int) {}},
		"many required columns":              {200, 1, hive.Field{Type: number, Required: true}, func(row []any, _ int) { copy(row, long) }},
	} {
		f := formatOf(t, c.columns, c.field)
		before := liveBytes()
		w := f.Open(io.Discard)
		for n := range c.rows {
			row := make([]any, c.columns)
			c.fill(row, n)
			if err := w.Write(row, 2); err != nil {
				t.Fatal(err)
			}
		}
		if held := (liveBytes() - before) >> 20; held > 10 {
			t.Errorf("%s: the writer holds %d MiB for row groups of 2 MiB", name, held)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRowGroupsEndByExpandedSize(t *testing.T) {
	var file bytes.Buffer
	w := formatOf(t, 1, hive.Field{Type: &hive.Type{Kind: hive.String}}).Open(&file)
	for range 5 {
		if err := w.Write([]any{string(make([]byte, 1<<20))}, 2); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	f, err := parquet.OpenFile(bytes.NewReader(file.Bytes()), int64(file.Len()))
	if err != nil || len(f.RowGroups()) != 3 || f.NumRows() != 5 {
		t.Errorf("want 5 rows in 3 groups: %+v, %v", f.Metadata().RowGroups, err)
	}
}

func TestRejectedRowLeavesNoPendingValues(t *testing.T) {
	f := formatOf(t, 2, hive.Field{Type: &hive.Type{Kind: hive.String}, Required: true})
	write := func(rows ...[]any) []byte {
		var file bytes.Buffer
		w := f.Open(&file)
		for _, row := range rows {
			if err := w.Write(row, 2); (err != nil) != (row[1] == nil) {
				t.Fatalf("%v: %v", row, err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return file.Bytes()
	}
	if first, last := []any{"a", ""}, []any{"c", "d"}; !bytes.Equal(write(first, []any{"x", nil}, last), write(first, last)) {
		t.Error("the rejected row changed the file")
	}
}
