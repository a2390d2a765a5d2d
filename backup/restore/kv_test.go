package restore_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// count increments a counter in the key-value store, and emits the new value to two streams. It
// returns the new revision.
func count(ctx context.Context, store *kv.Store) (uint64, error) {
	item, err := store.Get(ctx, "p", []byte("counter"))
	if err != nil {
		return 0, err
	}
	n, _ := strconv.Atoi(string(item.Value)) // 0 if there is no counter yet
	next := []byte(strconv.Itoa(n + 1))
	return store.Commit(ctx, "p", kv.Txn{
		If:   []kv.Condition{{Key: item.Key, Revision: item.Revision}},
		Put:  []kv.Put{{Key: item.Key, Value: next}},
		Emit: []kv.Event{{Stream: "live", PartitionKey: "k", Data: next}, {Stream: "missing", PartitionKey: "k", Data: next}},
	})
}

// The backup is taken while the relay is delivering to one stream and holding events for another.
// After each restore, both streams must count exactly as far as the restored counter.
func TestKVIsRestoredWithItsPendingEvents(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, place := start(t, 1, ""), backup.Dir(t.TempDir())
		old.create(t, "live", 1)
		before, err := count(t.Context(), old.nodes[0].KV())
		check(t, err)
		counting, stop := context.WithCancel(t.Context())
		highest := make(chan uint64)
		go func() {
			var last uint64
			for counting.Err() == nil {
				revision, _ := count(counting, old.nodes[0].KV())
				last = max(last, revision)
				time.Sleep(tick)
			}
			highest <- last
		}()
		m := old.backup(t, place)
		stop()
		issued := <-highest
		old.stop(t)
		_, err = verify(t, place, m)
		check(t, err)

		for range 2 { // the second restore must not repeat the revisions of the first
			dir, _ := restored(t, place, m)
			c := start(t, 1, dir)
			store := c.nodes[0].KV()
			item, err := store.Get(t.Context(), "p", []byte("counter"))
			check(t, err)
			revision, err := count(t.Context(), store)
			if err != nil || item.Revision < before || revision <= issued {
				t.Fatalf("the counter had revision %d and got %d (%v), but %d were issued before", item.Revision, revision, err, issued)
			}
			issued = revision
			last, err := strconv.Atoi(string(item.Value))
			check(t, err)
			var want []string
			for n := range last + 1 {
				want = append(want, strconv.Itoa(n+1))
			}
			c.create(t, "missing", 1)
			for _, name := range []string{"live", "missing"} {
				if got := deliveredEvents(t, c, name); !slices.Equal(got, want) {
					t.Errorf("stream %s has %v, want 1 to %d", name, got, len(want))
				}
			}
			c.stop(t)
		}
	})
}

func deliveredEvents(t *testing.T, c *cluster, name string) (data []string) {
	t.Helper()
	testenv.Eventually(t, "the delivery to "+name, func() bool {
		backlog, err := c.nodes[0].KV().Backlog(t.Context(), "p", name)
		return err == nil && backlog.Events == 0
	})
	for r, err := range c.client.ReadShard(t.Context(), name, stream.ShardName(0), client.Horizon()) {
		check(t, err)
		data = append(data, string(r.Data))
	}
	return data
}
