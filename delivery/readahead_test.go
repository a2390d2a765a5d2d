package delivery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/core/borrow"
)

// lendingCluster has readers that borrow memory, which is overwritten when the engine returns it.
type lendingCluster struct {
	*memoryCluster

	subscriptions, records atomic.Int64
	first                  atomic.Pointer[[]byte] // the data of the first record that was lent
}

func (c *lendingCluster) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	c.subscriptions.Add(1)
	r, err := c.memoryCluster.Subscribe(ctx, name, shard, from)
	return lendingReader{r, c}, err
}

type lendingReader struct {
	Reader

	c *lendingCluster
}

func (r lendingReader) NextInto(ctx context.Context, arena *borrow.Arena) ([]Record, bool, error) {
	records, ended, err := r.Next(ctx)
	for i := range records {
		data := append(arena.Bytes(len(records[i].Data))[:0], records[i].Data...)
		records[i].Data = data
		r.c.first.CompareAndSwap(nil, &data)
	}
	r.c.records.Add(int64(len(records)))
	return records, ended, err
}

// putLines puts lines of up to that size into each shard, and returns them sorted.
func putLines(c *memoryCluster, perShard, size int) (lines []string) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range perShard * len(c.shards) {
		lines = append(lines, fmt.Sprintf("%06d%s\n", i, strings.Repeat("x", random.IntN(size))))
		c.put(i%len(c.shards), lines[i])
	}
	return lines
}

func TestBorrowedRecordsArriveOnceWhateverMemoryIsLeft(t *testing.T) {
	for _, c := range []struct {
		memory         int64
		full, failures bool // full: nothing fits into the read-ahead share
	}{{0, false, false}, {0, true, false}, {1 << 20, false, true}, {1 << 20, true, false}, {1 << 20, true, true}} {
		synctest.Test(t, func(t *testing.T) {
			cluster, s := &lendingCluster{memoryCluster: newMemoryCluster(t, 12)}, newShelf(t)
			var puts atomic.Int32
			s.fail = func() error {
				if time.Sleep(10 * time.Millisecond); c.failures && puts.Add(1)%7 == 0 {
					return errors.New("not now")
				}
				return nil
			}
			e, _, stop := start(cluster, s, c.memory, orders(5))
			var others int64
			if c.full {
				others = e.readAhead.Max()
			}
			e.readAhead.Add(others)
			want := putLines(cluster.memoryCluster, 60, 100<<10)
			for shard := range 6 {
				cluster.close(shard)
			}
			time.Sleep(time.Hour)
			stop()
			if got := slices.Sorted(strings.Lines(strings.Join(s.contents(), ""))); !slices.Equal(got, want) {
				t.Errorf("%+v: the %d lines differ from the %d that were put", c, len(got), len(want))
			}
			if used := e.readAhead.Used() - others + e.healthy.memory.free.Used() + e.failing.memory.free.Used(); used != 0 || cluster.readers != 0 {
				t.Errorf("%+v: %d bytes and %d readers are left", c, used, cluster.readers)
			}
			if reread := cluster.subscriptions.Load() > 12; c.full && !reread || c.memory == 0 && !c.full && reread {
				t.Errorf("%+v: %d subscriptions", c, cluster.subscriptions.Load())
			}
			if read := e.pipelines[7].counts.flows.read.Records; !c.failures && read != uint64(len(want)) {
				t.Errorf("%+v: %d of %d records count as read", c, read, len(want))
			}
		})
	}
}

func TestAStalledDestinationHoldsOneCountedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, s, resume := &lendingCluster{memoryCluster: newMemoryCluster(t, 1)}, newShelf(t), make(chan struct{})
		s.fail = func() error { <-resume; return nil }
		for range 30 {
			cluster.put(0, strings.Repeat("x", 256<<10)) // four make a batch, and three a read
		}
		e, _, stop := start(cluster, s, 0, orders(900))
		defer stop()
		synctest.Wait()
		if read, used := cluster.records.Load(), e.readAhead.Used(); read != 9 || used < 2*3*256<<10 {
			t.Errorf("%d records were read for two batches of four, and two divided reads count as %d bytes", read, used)
		}
		close(resume)
		if time.Sleep(time.Hour); e.readAhead.Used() != 0 {
			t.Errorf("%d bytes are still counted", e.readAhead.Used())
		}
	})
}

// keeping is a destination that, like a client with a queue, keeps the records of a batch that it has not delivered.
type keeping struct {
	mu   sync.Mutex
	kept [][]byte
}

func (k *keeping) Deliver(_ context.Context, b *destination.Batch) ([]destination.Failure, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	first := k.kept == nil
	for r := range b.Records {
		if first {
			k.kept = append(k.kept, r.Data)
		}
	}
	if first {
		return nil, errors.New("timed out")
	}
	return nil, nil
}

func TestMemoryIsReturnedUnlessADestinationMayReadIt(t *testing.T) {
	line := strings.Repeat("x", 256<<10)
	deliver := func(t *testing.T, open Open) *lendingCluster {
		t.Helper()
		cluster := &lendingCluster{memoryCluster: newMemoryCluster(t, 1)}
		for range 12 {
			cluster.put(0, line)
		}
		_, stop := run(Config{Streams: &fixed{streams: []Stream{orders(1)}}, Source: cluster, Open: open})
		time.Sleep(time.Hour)
		if stop(); !cluster.delivered() {
			t.Error("not all records were delivered")
		}
		return cluster
	}
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		if cluster := deliver(t, openerOf(func(string) destination.Store { return s })); !strings.HasPrefix(string(*cluster.first.Load()), "returned") {
			t.Error("the memory of a delivered batch was not returned")
		}
		for _, retry := range []time.Duration{Forever, 0} { // the batch is sent again, or dead-lettered
			k := &keeping{}
			deliver(t, func(*Stream, int, *definition.Definition) (*Route, error) {
				return &Route{To: k, Retry: retry, Aside: discard{}}, nil
			})
			if len(k.kept) == 0 || slices.ContainsFunc(k.kept, func(data []byte) bool { return string(data) != line }) {
				t.Errorf("with retries for %v, the memory of a failed batch was reused", retry)
			}
		}
	})
}

type discard struct{}

func (discard) Put(context.Context, *destination.Batch, []destination.Failure, setaside.Try) error {
	return nil
}

func TestDroppedRecordsDoNotWaitForAReadOfAQuietShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to := &lendingCluster{memoryCluster: newMemoryCluster(t, 1)}, &scale{t: t}
		e, of, stop := startExpanding(c, to, newShelf(t), smallMemory, expanding(128))
		defer stop()
		e.readAhead.Add(e.readAhead.Max())
		data := gzipped(t, make([]byte, 1<<20))
		for range 5 {
			c.put(0, string(data))
		}
		time.Sleep(time.Second)
		updated := expanding(128, processor("Decompression")) // the records no longer fit into one batch
		updated.Version = 2
		of.set(updated)
		time.Sleep(time.Minute)
		if synctest.Wait(); c.subscriptions.Load() < 2 {
			t.Error("the dropped records were not read again at the end of the buffer interval")
		}
		to.expect(5<<20, smallLimit)
	})
}
