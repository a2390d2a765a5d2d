package series

import (
	"math"
	"testing"
)

const goldenChunk = "\x01\x04None" + "\x3b" + "\x40" + "\xbf\xe0\x03" + "\xbf\xe1\x03" + "\x40"

func TestChunkFormat(t *testing.T) {
	want, got := Minutes{Unit: "None"}, Minutes{}
	want.Stats[59] = Stats{Count: 2, Sum: 1, Min: -1, Max: 2}
	if err := got.Decode([]byte(goldenChunk)); err != nil || got != want || string(want.Encode()) != goldenChunk {
		t.Errorf("decoded %v, %v; encoded %q", got, err, want.Encode())
	}
	for _, bad := range []string{"", "\x02" + goldenChunk[1:], goldenChunk[:10], goldenChunk + goldenChunk[6:], "\x01\x00\x3c@@@@"} {
		if got.Decode([]byte(bad)) == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func FuzzChunk(f *testing.F) {
	f.Add([]byte(goldenChunk))
	f.Fuzz(func(t *testing.T, data []byte) {
		var first, second Minutes
		if first.Decode(data) == nil && (second.Decode(first.Encode()) != nil || first != second) {
			t.Errorf("%v became %v", first, second)
		}
	})
}

func TestDataAddedDuringASaveStayUnsaved(t *testing.T) {
	var table Table
	d := Datum{Stats: Sample(1), ID: "m"}
	table.Add(0, d)
	saving := table.Unsaved()
	table.Add(0, d)
	table.MarkSaved(saving)
	table.Release(math.MaxInt64)
	if saving = table.Unsaved(); len(saving) != 1 || table.Status().Unsaved != 1 {
		t.Fatalf("unsaved: %v, %+v", saving, table.Status())
	}
	table.MarkSaved(saving)
	if table.Release(math.MaxInt64); table.Status() != (Status{}) {
		t.Errorf("after the second save: %+v", table.Status())
	}
}
