package delivery

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

func (c *memoryCluster) reading() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readers
}

func TestIdleStreamsHaveNoReadersAndNoGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 200
		all, s := two{map[string]Source{}}, newShelf(t)
		var clusters []*memoryCluster
		var streams []Stream
		for i := range count {
			one := orders(0)
			one.ID, one.From = uint64(i), fmt.Sprint("source", i)
			streams, clusters = append(streams, one), append(clusters, newMemoryCluster(t, 1))
			all.of[one.From] = clusters[i]
		}
		before := countGoroutines()
		_, _, stop := start(all, s, 0, streams...)
		defer stop()
		for round := range 3 {
			time.Sleep(time.Minute)
			synctest.Wait()
			if more := countGoroutines() - before; more > count/4 {
				t.Errorf("round %d: %d goroutines for %d idle delivery streams", round, more, count)
			}
			for _, c := range clusters {
				if c.reading() > 0 {
					t.Fatalf("round %d: an idle shard is read", round)
				}
				c.put(0, "a")
			}
			synctest.Wait()
			if got := len(s.contents()); got != (round+1)*count {
				t.Fatalf("round %d: there are %d objects at once", round, got)
			}
		}
	})
}

// Records that come just before, as and after a worker gives up its reader arrive at once, and once.
func TestRecordsWhileAWorkerGoesToRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		_, _, stop := start(c, s, 0, orders(0))
		defer stop()
		for i := range 300 {
			c.put(0, "a")
			synctest.Wait()
			if got := strings.Join(s.contents(), ""); len(got) != i+1 {
				t.Fatalf("%d records of %d have arrived", len(got), i+1)
			}
			time.Sleep(linger + time.Duration(i%3-1))
		}
	})
}

func TestRestingShardIsFinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMemoryCluster(t, 1)
		e, _, stop := start(c, newShelf(t), 0, orders(0))
		defer stop()
		c.put(0, "a")
		time.Sleep(time.Minute)
		c.close(0)
		synctest.Wait()
		if st := e.Status()[0]; !c.shards[0].finished || st.Shards != 0 {
			t.Errorf("finished %v, %d shards are held", c.shards[0].finished, st.Shards)
		}
	})
}

// hindered is a cluster whose readers begin by a function.
type hindered struct {
	*memoryCluster
	before func(context.Context) error
}

func (h hindered) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	if err := h.before(ctx); err != nil {
		return nil, err
	}
	return h.memoryCluster.Subscribe(ctx, name, shard, from)
}

func TestSlowReaderIsNotGivenUpForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		_, _, stop := start(hindered{c, func(ctx context.Context) error { return retry.Wait(ctx, 10*linger) }}, s, 0, orders(0))
		defer stop()
		c.put(0, "a")
		time.Sleep(100 * linger)
		if got := s.contents(); !slices.Equal(got, []string{"a"}) {
			t.Errorf("there is %q", got)
		}
	})
}

// The lease of a shard that is gone is not used for one of the same name. What a destination does
// not find is no reason for that.
func TestShardThatIsGoneIsLeasedAnew(t *testing.T) {
	for _, ofSource := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, s := newMemoryCluster(t, 1), newShelf(t)
			var told atomic.Bool
			once := func(here bool) error {
				if here && !told.Swap(true) {
					return &destination.Error{Err: stream.Errorf(stream.CodeNotFound, "no such stream")}
				}
				return nil
			}
			s.fail = func() error { return once(!ofSource) }
			_, _, stop := start(hindered{c, func(context.Context) error { return once(ofSource) }}, s, 0, orders(0))
			c.put(0, "a")
			time.Sleep(time.Minute)
			stop()
			if anew := c.shards[0].epoch > 1; anew != ofSource || !c.delivered() {
				t.Errorf("the source is gone %v: leased anew %v, delivered %v", ofSource, anew, c.delivered())
			}
		})
	}
}

func TestShardThatStaysGoneIsLeasedEverMoreRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMemoryCluster(t, 1)
		c.close(0)
		gone := func(context.Context) error { return stream.Errorf(stream.CodeNotFound, "no such shard") }
		_, _, stop := start(hindered{c, gone}, newShelf(t), 0, orders(0))
		time.Sleep(10 * time.Minute)
		stop()
		if leases := c.shards[0].epoch; leases < 10 || leases > 20 {
			t.Errorf("%d leases in ten minutes", leases)
		}
	})
}

// reused is a cluster in which the name of the stream is used again.
type reused struct {
	*memoryCluster
	id atomic.Uint64
}

func (f *reused) incarnation(string) stream.StreamID { return stream.StreamID(f.id.Load()) }

// reborn has another stream bear the name, whose first lease is like that of the old one.
func (f *reused) reborn() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.id.Add(1)
	f.last, f.shards[0].records, f.shards[0].next = 0, nil, 1
}

// The worker of the old stream is woken by records behind its position, or not at all.
func TestSourceThatIsMadeAgainIsReadFromItsStart(t *testing.T) {
	for _, records := range []string{"b", "bcdefg"} {
		synctest.Test(t, func(t *testing.T) {
			c, s := &reused{memoryCluster: newMemoryCluster(t, 1)}, newShelf(t)
			_, stop := run(Config{
				Streams: &fixed{streams: []Stream{orders(0)}}, Source: c, Incarnation: c.incarnation,
				Open: openerOf(func(string) destination.Store { return s }),
			})
			defer stop()
			c.put(0, "a")
			c.put(0, "a")
			time.Sleep(time.Minute)
			synctest.Wait()
			s.mu.Lock()
			clear(s.objects)
			s.mu.Unlock()
			c.reborn()
			for _, r := range records {
				c.put(0, string(r))
			}
			time.Sleep(time.Minute)
			got := []byte(strings.Join(s.contents(), ""))
			if slices.Sort(got); string(got) != records {
				t.Errorf("there is %q, want %q", got, records)
			}
		})
	}
}
