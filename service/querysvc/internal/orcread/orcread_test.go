package orcread

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/delivery/convert/orc"
	"github.com/runnel-io/runnel/delivery/convert/parquet"
	"github.com/runnel-io/runnel/internal/lake/hive"
)

// The tests of package scan check the values in testdata.
const sample = "struct<id:int,ok:boolean,tiny:tinyint,patched:bigint,falling:bigint,extreme:bigint,f:float,d:double,price:decimal(38,2)," +
	"s:string,b:binary,day:date,ts:timestamp,items:array<struct<n:smallint,s:string>>,counts:map<string,int>>"

func parse(t testing.TB, text string) *hive.Type {
	parsed, err := hive.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func read(ctx context.Context, file []byte, columns *hive.Type, visit func([]any, int) error) error {
	f, err := Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))
	if err != nil {
		return err
	}
	positions := make([]int, len(columns.Fields))
	for i := range positions {
		positions[i] = i
	}
	return f.Read(ctx, columns.Fields, positions, visit)
}

func TestValuesAndLimits(t *testing.T) {
	long := strings.Repeat("several blocks ", 50_000)
	for _, c := range []struct {
		stored, declared string
		value            any
		want             string
	}{
		{"string", "varchar(9)", long, "[" + long + "]"},
		{"decimal(5,2)", "decimal(9,3)", big.NewInt(-125), "[-1250]"},
		{"decimal(5,2)", "decimal(9,1)", big.NewInt(125), "does not fit"},
		{"bigint", "int", int64(1) << 31, "does not fit"},
		{"double", "int", 1.0, "another type"},
		{"timestamp", "timestamp", int64(-1_500_001), "[-1500001]"},
		{"struct<a:int,b:int>", "struct<B:bigint,c:int>", []any{int64(1), int64(2)}, "[[2 <nil>]]"},
		{"array<int>", "array<int>", make([]any, maxRowBytes/valueBytes+1), errRow.Error()},
		{"string", "string", strings.Repeat("x", maxRowBytes+1), errRow.Error()},
	} {
		var file bytes.Buffer
		format, err := orc.New(orc.Config{Columns: parse(t, "struct<c:"+c.stored+">"), Compression: "ZLIB"})
		w := format.Open(&file)
		if err := errors.Join(err, w.Write([]any{c.value}, 0), w.Close()); err != nil {
			t.Fatal(err)
		}
		got := read(t.Context(), file.Bytes(), parse(t, "struct<c:"+c.declared+">"), func(row []any, _ int) error { return fmt.Errorf("%v", row) })
		if !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s as %s: got %.100v, want %.100s", c.stored, c.declared, got, c.want)
		}
	}
}

// FuzzRead checks that the Parquet writer can take every row that is read.
func FuzzRead(f *testing.F) {
	for _, name := range []string{"short", "zlib", "snappy", "lz4", "zstd"} {
		file, err := os.ReadFile("testdata/" + name + ".orc")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(file)
	}
	f.Add([]byte{})
	columns := parse(f, sample)
	format, err := parquet.New(parquet.Config{Columns: columns, Compression: "UNCOMPRESSED", PageBytes: 4 << 10, GroupBytes: 1 << 20})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		w, rows := sync.OnceValue(func() *parquet.Writer { return format.Open(io.Discard) }), 0
		_ = read(t.Context(), file, columns, func(row []any, size int) error {
			if err := w().Write(row, size); err != nil {
				t.Fatal(err)
			}
			if rows++; rows == 30 {
				return io.EOF
			}
			return nil
		})
	})
}
