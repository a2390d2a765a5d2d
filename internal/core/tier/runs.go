package tier

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// Run is a range of a shard's positions in which an object has all the records that its group stored.
type Run struct {
	Shard       uint32
	First, Last stream.Position
}

// Runs reads an object's index and returns its runs, by shard and position. A shard has several if it
// left the segment's retention class and returned.
func Runs(ctx context.Context, store Source, ref Ref) (runs []Run, err error) {
	x, err := readIndex(ctx, store, ref)
	if err != nil {
		return nil, err
	}
	var previous chunk
	for i, c := range x.chunks {
		if i == 0 || c.shard != previous.shard || c.before != previous.before+uint64(previous.records) {
			runs = append(runs, Run{Shard: c.shard, First: c.first})
		}
		runs[len(runs)-1].Last, previous = c.last, c
	}
	return runs, nil
}
