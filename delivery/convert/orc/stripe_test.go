package orc

import (
	"bytes"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// Two bytes of JSON can be eight of a stripe, so the size of the input does not bound memory.
func TestStripesEndByEncodedSize(t *testing.T) {
	kind, err := hive.Parse("struct<a:array<double>>")
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(Config{Columns: kind, Compression: "NONE", StripeBytes: 50_000})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	if err := f.Open(&file).Write([]any{slices.Repeat([]any{0.0}, 10_000)}, 20_000); err != nil || file.Len() < 80_000 {
		t.Errorf("%d bytes are written after 80,000 bytes of values: %v", file.Len(), err)
	}
}
