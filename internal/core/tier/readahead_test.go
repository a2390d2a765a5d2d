package tier

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// These tests run in simulated time, in which only the store's requests take any.
const roundTrip = 50 * time.Millisecond

// history is consecutive objects of one stream. Every block has one record.
type history struct {
	store  *tiertest.Store
	refs   []Ref
	each   int // blocks of a shard in an object
	shards int
	bytes  int64
}

func newHistory(t *testing.T, objects, shards, each, recordBytes int) *history {
	h := &history{store: &tiertest.Store{}, each: each, shards: shards}
	for o := range objects {
		var blocks []storedBlock
		for shard := range uint32(shards) {
			for i := o * each; i < (o+1)*each; i++ {
				blocks = append(blocks, storedBlock{shard, newBlock(stream.Position(1+i), 1000, 1, recordBytes), uint64(i)})
			}
		}
		ref, err := Upload(t.Context(), h.store, fmt.Sprint(objectName, o), adding(blocks))
		if err != nil {
			t.Fatal(err)
		}
		h.refs, h.bytes = append(h.refs, ref), h.bytes+ref.Bytes
	}
	return h
}

// read reads a shard's positions [from, end) in steps, as package tierstate does, and returns where it stopped.
func (h *history) read(ctx context.Context, c *Client, shard uint32, from, end stream.Position, step int) (stream.Position, error) {
	for from < end {
		o := int(from-1) / h.each
		res, err := c.Read(ctx, h.refs[o], Query{
			Shard: shardID(shard), From: from, End: stream.Position(1 + (o+1)*h.each), MaxRecords: step, MaxBytes: 10 << 20,
			Following: ObjectsFunc(func(n int) []Ref { return h.refs[o+1 : min(o+1+n, len(h.refs))] }),
		})
		if err != nil {
			return from, err
		}
		for _, b := range res.Blocks {
			if b.Header().First != from {
				return from, fmt.Errorf("got position %d, want %d", b.Header().First, from)
			}
			from++
		}
	}
	return from, nil
}

func (h *history) end() stream.Position { return stream.Position(1 + len(h.refs)*h.each) }

func (h *history) mustRead(t *testing.T, c *Client, shard uint32, from, end stream.Position, step int) stream.Position {
	t.Helper()
	next, err := h.read(t.Context(), c, shard, from, end, step)
	if err != nil {
		t.Errorf("shard %d at position %d: %v", shard, next, err)
	}
	return next
}

// distantStore delays each request by roundTrip, or until it is cancelled if hangs says so.
type distantStore struct {
	Store

	mu           sync.Mutex
	hangs        func(name string) bool
	active, most int
}

func (s *distantStore) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	s.mu.Lock()
	s.active++
	s.most = max(s.most, s.active)
	delay := roundTrip
	if s.hangs != nil && s.hangs(name) {
		delay = time.Hour
	}
	s.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-ctx.Done():
	}
	s.mu.Lock()
	s.active--
	s.mu.Unlock()
	return s.Store.OpenRange(ctx, name, offset, length)
}

func (s *distantStore) hang(hangs func(name string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hangs = hangs
}

func (s *distantStore) requests() (active, most int) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.active, s.most
}

// distantClient returns a Client, and checks at the end of the test that it gives back all that it has reserved.
func (h *history) distantClient(t *testing.T, memory int64) (*Client, *distantStore) {
	store := &distantStore{Store: h.store}
	c := NewClient(store, memory)
	t.Cleanup(func() {
		time.Sleep(idleTimeout + stallTimeout)
		wantIdle(t, c)
		c.Close()
	})
	return c, store
}

func wantIdle(t *testing.T, c *Client) {
	t.Helper()
	synctest.Wait()
	held := c.LimitCache(0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if held != 0 || len(c.cache.entries) != 0 || c.cache.aheadBytes != 0 || c.cache.holders != 0 || len(c.sequences) != 0 ||
		c.aheadWeight != 0 || !c.downloads.TryAcquire(c.downloadLimit()) {
		t.Errorf("an idle Client has %d bytes, %d entries, %d bytes ahead for %d of %d sequences, and a weight of %d",
			held, len(c.cache.entries), c.cache.aheadBytes, c.cache.holders, len(c.sequences), c.aheadWeight)
	}
}

func TestReplaysOverlapTheirRoundTrips(t *testing.T) {
	const memory, recordBytes = 4 << 20, 2 << 10 // a request has 512 KiB, and 3 MiB can be read ahead
	long, wide, many := newHistory(t, 4, 4, 1024, recordBytes), newHistory(t, 4, 256, 16, recordBytes), newHistory(t, 64, 16, 8, recordBytes)
	for _, c := range []struct {
		name string
		*history
		read, together int // shards
		step           int // records

		// The order of simultaneous events varies, and with it the counts.
		minInFlight, maxRoundTrips, maxRequests int
	}{
		{"one shard in large reads", long, 1, 1, 10_000, 4, 10, 26},
		{"one shard in small reads", long, 1, 1, 10, 4, 12, 32},
		{"four shards", long, 4, 4, 10_000, 5, 17, 85},
		{"a quiet shard of many objects", many, 1, 1, 10_000, 8, 40, 128},
		{"all shards of a wide stream", wide, 256, 1, 10_000, 4, 35, 90},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, store := c.distantClient(t, memory)
				began := time.Now()
				var readers sync.WaitGroup
				for first := range c.together {
					readers.Go(func() {
						for from := stream.Position(1); from < c.end(); from += stream.Position(c.each) {
							for shard := first; shard < c.read; shard += c.together {
								c.mustRead(t, client, uint32(shard), from, from+stream.Position(c.each), c.step)
							}
						}
					})
				}
				readers.Wait()
				roundTrips := int(time.Since(began) / roundTrip)
				_, most := store.requests()
				s, needed := client.Stats(), int64(0)
				for _, ref := range c.refs {
					needed += ref.indexOffset()/int64(c.shards)*int64(c.read) + int64(ref.IndexBytes)
				}
				t.Logf("%d round trips, %d requests, %d at a time, %d of %d bytes", roundTrips, s.Gets.Total, most, s.ReadBytes, needed)
				if most < c.minInFlight || roundTrips > c.maxRoundTrips || int(s.Gets.Total) > c.maxRequests || int64(s.ReadBytes) > needed*102/100 {
					t.Errorf("want at most %d round trips and %d requests, %d at a time, and 102%% of the bytes", c.maxRoundTrips, c.maxRequests, c.minInFlight)
				}
			})
		})
	}
}

// The pages of other readers pass through the cache between two reads of a reader.
func TestASlowReaderBesideFastOnesNeverWaits(t *testing.T) {
	h := newHistory(t, 2, 2, 4096, 2<<10)
	synctest.Test(t, func(t *testing.T) {
		c, _ := h.distantClient(t, 4<<20)
		slow, fast := h.mustRead(t, c, 0, 1, 500, 10), stream.Position(1+h.each)
		for range 2 {
			fast = h.mustRead(t, c, 1, fast, fast+1800, 200)
			time.Sleep(time.Second)
			began := time.Now()
			if slow = h.mustRead(t, c, 0, slow, slow+100, 10); time.Since(began) > 0 {
				t.Errorf("the slow reader waited for %v", time.Since(began))
			}
		}
	})
}

func TestReadingAheadIsProportionalToWhatIsRead(t *testing.T) {
	const recordBytes = 1 << 10
	h := newHistory(t, 2, 1, 8192, recordBytes)
	for _, reads := range []int{1, 2, 10, 100} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := h.distantClient(t, 0)
			records := int(h.mustRead(t, c, 0, 1, stream.Position(1+10*reads), 10) - 1)
			time.Sleep(time.Second)
			limit := 2*chunkBytes + int(h.refs[0].IndexBytes) + (records-10)*recordBytes*(1+aheadFactor)*11/10
			if got := int(c.Stats().ReadBytes); got > limit {
				t.Errorf("%d records: downloaded %d bytes, want at most %d", records, got, limit)
			}
		})
	}
}

func TestReadingAheadEndsWithItsReader(t *testing.T) {
	h := newHistory(t, 2, 2, 4096, 2<<10)
	for name, leave := range map[string]func(*testing.T, *Client, stream.Position){
		"it stops polling": func(*testing.T, *Client, stream.Position) { time.Sleep(idleTimeout) },
		"it cancels a read": func(t *testing.T, c *Client, next stream.Position) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := h.read(ctx, c, 0, next, h.end(), 100); stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("got %v", err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, store := h.distantClient(t, 4<<20)
				next := h.mustRead(t, c, 0, 1, 2000, 100)
				time.Sleep(time.Second)
				store.hang(func(string) bool { return true })
				next = h.mustRead(t, c, 0, next, next+800, 100)
				if active, _ := store.requests(); active < 2 {
					t.Fatalf("%d requests are ahead of the reader", active)
				}
				leave(t, c, next)
				// Another reader may share the request that the cancelled read was waiting for.
				if active, _ := store.requests(); active > 1 || c.cache.aheadBytes != 0 || c.Stats().Gets.Failed != 0 {
					t.Errorf("%d requests and %d unread bytes remain: %+v", active, c.cache.aheadBytes, c.Stats())
				}
				store.hang(nil)
				time.Sleep(stallTimeout)
				h.mustRead(t, c, 0, next, h.end(), 100)
			})
		})
	}
}

func TestHungRequestsAheadDelayNoOtherReader(t *testing.T) {
	const memory, shards = 4 << 20, 3
	h := newHistory(t, 3, shards, 4, 16<<10)
	synctest.Test(t, func(t *testing.T) {
		c, store := h.distantClient(t, memory)
		store.hang(func(name string) bool { return name != h.refs[0].Name && name != h.refs[len(h.refs)-1].Name })
		// Each reader has a history of its own, whose later objects all hang.
		for reader := range 10 {
			own := *h
			own.refs = []Ref{h.refs[0]}
			for i := range maxFollowing {
				ref := h.refs[1]
				ref.Name = fmt.Sprint("hung", reader, "/", i)
				own.refs = append(own.refs, ref)
			}
			own.mustRead(t, c, uint32(reader%shards), 1, 5, 2)
		}
		if active, _ := store.requests(); active < maxDownloads/2 || active >= maxDownloads || c.Stats().CacheBytes > memory {
			t.Errorf("%d requests hang, with %d bytes", active, c.Stats().CacheBytes)
		}
		began := time.Now()
		if h.mustRead(t, c, 0, h.end()-4, h.end(), 100); time.Since(began) != 2*roundTrip {
			t.Errorf("a read of another object took %v", time.Since(began))
		}
	})
}

func TestReadingAheadFollowsTheMemoryLimit(t *testing.T) {
	const limit = 1 << 20
	h := newHistory(t, 1, 1, 8192, 2<<10)
	synctest.Test(t, func(t *testing.T) {
		c, _ := h.distantClient(t, 4<<20)
		next := h.mustRead(t, c, 0, 1, 4000, 100)
		time.Sleep(time.Second)
		for c.LimitCache(limit); next < h.end(); {
			if next = h.mustRead(t, c, 0, next, next+1, 100); c.Stats().CacheBytes > limit {
				t.Fatalf("the cache holds %d bytes", c.Stats().CacheBytes)
			}
		}
	})
}

func TestCorruptionAheadFailsOnlyTheReadThatReachesIt(t *testing.T) {
	h := newHistory(t, 3, 1, 1024, 2<<10)
	damaged := bytes.Clone(h.store.Get(h.refs[1].Name))
	damaged[len(damaged)/2] ^= 1
	h.store.Set(h.refs[1].Name, damaged)
	h.store.Set(h.refs[2].Name, nil)
	synctest.Test(t, func(t *testing.T) {
		c, _ := h.distantClient(t, 0)
		next, err := h.read(t.Context(), c, 0, 1, h.end(), 100)
		const middle, pageRecords = 1024 + 512, 32
		if name, _ := DamagedObject(err); name != h.refs[1].Name || next < middle-pageRecords || next > middle+pageRecords {
			t.Errorf("stopped at position %d: %v", next, err)
		}
		if s := c.Stats(); s.Corrupt != 1 || s.Missing != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// Readers start, pause, give up and share pages at random, while the memory limit changes.
func TestNoReaderSuffersFromAnotherThatLeaves(t *testing.T) {
	const memory = 2 << 20
	histories := []*history{newHistory(t, 4, 2, 512, 1<<10), newHistory(t, 8, 16, 32, 1<<10)}
	for seed := range uint64(testenv.Size(10, 200)) {
		synctest.Test(t, func(t *testing.T) {
			h := histories[seed%2]
			c, store := h.distantClient(t, memory)
			var readers sync.WaitGroup
			for reader := range uint64(12) {
				readers.Go(func() {
					rng := rand.New(rand.NewPCG(seed, reader))
					shard, step := rng.Uint32N(uint32(h.shards)), 2+rng.IntN(200)
					for next := stream.Position(1); next < h.end(); {
						timeout := []time.Duration{roundTrip / 2, time.Hour}[rng.IntN(2)]
						ctx, cancel := context.WithTimeout(t.Context(), timeout)
						var err error
						next, err = h.read(ctx, c, shard, next, min(h.end(), next+stream.Position(rng.IntN(4*step))), step)
						if err != nil && ctx.Err() == nil {
							t.Errorf("seed %d: %v", seed, err)
						}
						cancel()
						if held := c.LimitCache(memory >> (rng.IntN(8) / 6)); held > memory {
							t.Errorf("seed %d: the cache holds %d bytes", seed, held)
						}
						time.Sleep([]time.Duration{0, 0, 0, roundTrip / 3, roundTrip, idleTimeout}[rng.IntN(6)])
					}
				})
			}
			readers.Wait()
			if _, most := store.requests(); most > maxDownloads {
				t.Errorf("seed %d: %d requests at a time", seed, most)
			}
		})
	}
}
