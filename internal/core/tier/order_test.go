package tier

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// Concurrent readers of all shards reach a node only roughly in the order of their shards.
func TestShardsReadRoughlyInOrderShareRequests(t *testing.T) {
	const shards, each, together = 1024, 8, 64
	store, ref := uploaded(t, evenBlocks(shards, each, 4<<10))
	synctest.Test(t, func(t *testing.T) {
		c, random := slowClient(t, store, 8<<20), rand.New(rand.NewPCG(1, 2))
		for first := 0; first < shards; first += together {
			for _, i := range random.Perm(together) {
				if n, err := readShard(t.Context(), c, ref, uint32(first+i), 1<<20); n != each || err != nil {
					t.Fatalf("shard %d: %d of %d blocks, %v", first+i, n, each, err)
				}
				synctest.Wait()
			}
		}
		time.Sleep(time.Second)
		if s := c.Stats(); s.Gets.Total > 45 || int64(s.ReadBytes) > ref.Bytes*101/100 {
			t.Errorf("%d requests for %d of %d bytes", s.Gets.Total, s.ReadBytes, ref.Bytes)
		}
	})
}
