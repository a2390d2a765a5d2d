package broker_test

import (
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// A subscriber without credit makes the server drop blocks and read them again.
func TestRewoundRecordsAreCountedOnce(t *testing.T) {
	withTrio(t, func(t *testing.T, c trio) {
		leader, followers := c.roles(1)
		ctx := t.Context()
		for range 3 {
			c.must(putBytes(ctx, leader, "s", 999))
		}
		for i, b := range []*broker.Broker{leader, followers[0]} {
			sub, err := b.Subscribe(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
			c.must(err)
			first, err := sub.Next(ctx, 2500)
			c.must(err)
			if len(first.Blocks) != 2 {
				t.Fatalf("the first read has %d blocks, want 2", len(first.Blocks))
			}
			// The first of these reads has only a counted block, and the last has a new one too.
			for _, maxBytes := range []int{1, 1 << 20} {
				sub.Rewind(first.Blocks[0].First)
				_, err = sub.Next(ctx, maxBytes)
				c.must(err)
			}
			sub.Close()
			want := uint64(3 * (i + 1))
			if got := leader.ShardStats()[0]; got.OutRecords != want || got.OutBytes != 1000*want {
				t.Errorf("subscription %d: %d records and %d bytes are counted, want %d records of 1,000 bytes", i, got.OutRecords, got.OutBytes, want)
			}
		}
	})
}
