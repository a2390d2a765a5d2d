package shardlog

import (
	"testing"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Builds that know no dense packs must be able to start from the contents of other packs.
func TestOnlyDensePacksMakeTerseContents(t *testing.T) {
	r, class := newReplica(t, 0), Packed(0)
	r.openedMany(0, 1)
	for i, row := range []func(...raftlog.Row) raftlog.Row{packRow, denseRow, packRow} {
		first := stream.Position(1 + 2*i)
		r.do(Stamp{1, 1000}, Append{}, row(blockRow(class, 1, id(0), first, 1000, texts("p", 1)), blockRow(class, 1, id(1), first+1, 1000, texts("p", 1))))
		v, _, err := get(r.m.store, contentsKey(r.m.group, class, first))
		if want := []byte{1, 2}[i%2]; err != nil || len(v) == 0 || v[0] != want {
			t.Errorf("entry %d: %x, %v; want version %d", i, v, err, want)
		}
	}
}
