package coalesce

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// runTrimmer returns after the trimmer's first pass.
func (r *trimRig) runTrimmer() (stop func()) {
	done := make(chan struct{})
	cancel := r.startRun(done)
	synctest.Wait()
	return func() { cancel(); <-done }
}

func (r *trimRig) wantBlocksAfter(d time.Duration, when string, want int) {
	r.Helper()
	time.Sleep(d)
	synctest.Wait()
	r.wantBlocks(when, want)
}

func TestEarlyPassWaitsForReplicas(t *testing.T) {
	trimming(t, func(r *trimRig) {
		var all, here atomic.Uint64
		r.newTrimmer(TrimConfig{Followed: func() (uint64, uint64) { return all.Load(), here.Load() }})
		r.put(0)
		r.put(1)
		defer r.runTrimmer()()
		remove := func(index uint32, entry uint64) {
			r.do(shardlog.DeleteShards{Shards: []stream.ShardID{shard(index)}})
			here.Store(entry)
			r.trimmer.Wake()
		}

		remove(0, 10)
		r.wantBlocksAfter(5*time.Second, "a replica lacks the deletion", 2)
		here.Store(20)
		all.Store(10)
		r.wantBlocksAfter(time.Second, "the replica has the deletion, but not the later entries", 1)

		remove(1, 30)
		r.wantBlocksAfter(20*time.Second, "the replica is down", 1)
		r.wantBlocksAfter(10*time.Second, "after the regular pass", 0)
	})
}

func TestPurgeContinuesAfterAFullPass(t *testing.T) {
	trimming(t, func(r *trimRig) {
		var indexes []uint32
		var ids []stream.ShardID
		for i := range uint32(purgesPerPass + 10) {
			indexes, ids = append(indexes, 3+i), append(ids, shard(3+i))
		}
		r.open(indexes...)
		r.do(shardlog.DeleteShards{Shards: ids})
		defer r.runTrimmer()()
		time.Sleep(2 * time.Second)
		if purged := r.trimmer.Status().Purged; purged != uint64(len(ids)) {
			r.Fatalf("%d of %d shards are purged", purged, len(ids))
		}
	})
}
