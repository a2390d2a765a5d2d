package delivery

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
)

// skewedCluster has readers that report their lag, and a clock that differs from the engine's.
type skewedCluster struct {
	*memoryCluster
	skew time.Duration
}

func (c skewedCluster) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	r, err := c.memoryCluster.Subscribe(ctx, name, shard, from)
	return &skewedReader{Reader: r, c: c}, err
}

type skewedReader struct {
	Reader
	c        skewedCluster
	behindMs int64
}

func (r *skewedReader) MillisBehind() int64 { return r.behindMs }

func (r *skewedReader) Next(ctx context.Context) ([]Record, bool, error) {
	time.Sleep(time.Millisecond) // lets a timer that is set too early fire
	records, ended, err := r.Reader.Next(ctx)
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	for i := range records {
		if r.behindMs = 0; records[i].position() < r.c.last {
			r.behindMs = max(1, time.Now().UnixMilli()-records[i].ArrivedMs)
		}
		records[i].ArrivedMs += r.c.skew.Milliseconds()
	}
	return records, ended, err
}

func TestTheEndOfABacklogDoesNotWaitTwice(t *testing.T) {
	for _, skew := range []time.Duration{0, time.Hour, -time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c, s := skewedCluster{newMemoryCluster(t, 1), skew}, newShelf(t)
			const recordBytes = 128 << 10 // 8 fill a batch
			put := func(records int) {
				for range records {
					c.put(0, strings.Repeat("x", recordBytes))
				}
			}
			expectAfter := func(d time.Duration, want ...int) {
				t.Helper()
				time.Sleep(d)
				var got []int
				for _, object := range s.contents() {
					got = append(got, len(object)/recordBytes)
				}
				if !slices.Equal(got, want) {
					t.Errorf("skew %v: the objects have %v records, want %v", skew, got, want)
				}
			}
			put(16)
			time.Sleep(time.Hour)
			put(5)
			time.Sleep(40 * time.Second)
			_, _, stop := start(c, s, 0, orders(60))
			defer stop()
			expectAfter(19*time.Second, 8, 8)
			expectAfter(2*time.Second, 8, 8, 5)
			put(7)
			expectAfter(59*time.Second, 8, 8, 5)
			expectAfter(2*time.Second, 8, 8, 5, 7)
		})
	}
}
