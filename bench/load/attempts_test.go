package load

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// flakyIterators is an ended shard that rejects some requests for an iterator.
type flakyIterators struct{ rejections int }

func (f *flakyIterators) Iterator(context.Context, string, From) (string, error) {
	if f.rejections--; f.rejections >= 0 {
		return "", stream.Errorf(stream.CodeThroughputExceeded, "slow down")
	}
	return "iterator", nil
}

func (*flakyIterators) Page(context.Context, string) (*Chunk, string, error) {
	return &Chunk{}, "", nil
}

func TestFailedIteratorRequestsAreObserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failures := 0
		ctx := ObserveFailedReads(t.Context(), func(error, time.Duration) { failures++ })
		err := Poll(&flakyIterators{3}, 0).Read(ctx, "shard", From{}, func(*Chunk) error { return nil })
		if err != nil || failures != 3 {
			t.Errorf("observed %d failures: %v", failures, err)
		}
	})
}
