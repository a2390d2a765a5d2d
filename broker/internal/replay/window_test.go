package replay

import (
	"context"
	"errors"
	"testing"
)

// A read without blocks means that the shard has no more, so its reader would skip to the end.
func TestWindowDoesNotEndAnEmptyCall(t *testing.T) {
	store, shards := storedRegion(t)
	s := NewScheduler()
	s.regions.note(segment(1), 0, minMisses, minMisses) // another call starts to read ahead
	call := begin(t, s, Bulk)
	read := func(region Region) (int, error) {
		r, err := call.Open(store, region, fullSegment)
		if err != nil {
			return 0, err
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // Append must not wait for the read-ahead
		blocks, err := r.Append(ctx, nil, shards[0][:1])
		return len(blocks), errors.Join(err, r.Close())
	}
	if _, err := read(segment(0)); !errors.Is(err, ErrNoPack) {
		t.Fatalf("a removed segment: %v", err)
	}
	if n, err := read(segment(1)); n != 1 {
		t.Fatalf("the next segment: %d blocks, %v", n, err)
	}
}
