package tier

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// readShard reads a whole shard in steps, and returns the number of blocks.
func readShard(ctx context.Context, c *Client, ref Ref, shard uint32, stepBytes int) (blocks int, err error) {
	for q := (Query{Shard: shardID(shard), MaxRecords: 10_000, MaxBytes: stepBytes}); ; {
		res, err := c.Read(ctx, ref, q)
		if blocks += len(res.Blocks); err != nil || !res.More {
			return blocks, err
		}
		q.From = res.Blocks[len(res.Blocks)-1].Last() + 1
	}
}

// randomBlocks mixes all forms of blocks, in shards that share a page and in shards that have many.
func randomBlocks(rng *rand.Rand) (all []storedBlock) {
	for shard := uint32(1); shard < 12; shard += 1 + rng.Uint32N(2) {
		next, ms, before := stream.Position(1), int64(0), rng.Uint64N(100)
		sizeBits, sealedOfFour := []int{7, 11, 17}[rng.IntN(3)], rng.IntN(5)
		for range 1 + rng.IntN(60) {
			ms += rng.Int64N(3)
			b := newBlock(next+stream.Position(rng.IntN(4)), ms, 1+rng.IntN(4), rng.IntN(1<<rng.IntN(sizeBits)))
			b = inForm(b, frames.Codec(rng.IntN(2)*rng.IntN(3)), rng.IntN(4) < sealedOfFour)
			all = append(all, storedBlock{shard, b, before})
			next, before = b.Last()+1, before+uint64(b.Header().Count)+rng.Uint64N(20)/19
		}
	}
	return all
}

func TestReadsMatchAModel(t *testing.T) {
	for seed := range testenv.Size(24, 600) {
		memory, codec := []int64{1 << 10, 256 << 10, 1 << 20, 0}[seed%4], codecs[seed%3]
		all := randomBlocks(rand.New(rand.NewPCG(uint64(seed), 0)))
		store, ref := uploadedWith(t, codec, all)
		wantBlocks(t, store, ref, all)
		copied, err := Upload(t.Context(), &tiertest.Store{}, objectName, func(w *Writer) error {
			w.Compress(codec)
			return Scan(t.Context(), store, ref, w.Add)
		})
		if err != nil || copied != ref {
			t.Fatalf("the copy of %v is %v, %v", ref, copied, err)
		}
		c := NewClient(store, memory)
		var readers sync.WaitGroup
		for reader := range uint64(4) {
			readers.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(seed), reader))
				for range 100 {
					checkRead(t, c, ref, all, Query{
						Shard: shardID(rng.Uint32N(13)), From: stream.Position(rng.IntN(150)), End: stream.Position(rng.IntN(2) * rng.IntN(250)),
						FloorMs: rng.Int64N(2) * rng.Int64N(50), MaxRecords: rng.IntN(100), MaxBytes: 1 << rng.IntN(24),
					})
				}
			})
		}
		readers.Wait()
		c.Close()
	}
}

func checkRead(t *testing.T, c *Client, ref Ref, all []storedBlock, q Query) {
	var want []storedBlock
	for _, b := range all {
		if h := b.block.Header(); b.shard == q.Shard.Index && b.block.Last() >= q.From && h.ArrivedMs >= q.FloorMs && (q.End == 0 || h.First < q.End) {
			want = append(want, b)
		}
	}
	res, err := c.Read(t.Context(), ref, q)
	if n := len(res.Blocks); err != nil || n > len(want) || res.More != (n < len(want)) || len(want) > 0 && (n == 0 || res.Before != want[0].before) {
		t.Errorf("%+v: %d of %d blocks, more %t, before %d, %v", q, n, len(want), res.More, res.Before, err)
		return
	}
	var records, size int
	for i, b := range res.Blocks {
		if !bytes.Equal(b.Encoded(), want[i].block.Encoded()) || i > 0 && (records >= q.MaxRecords || size >= q.MaxBytes) {
			t.Errorf("%+v: block %d is wrong or beyond the limits", q, i)
		}
		records += int(b.Last() + 1 - max(b.Header().First, q.From))
		size += int(b.Header().Bytes)
	}
}

// slowClient returns a Client whose requests take 20 ms of simulated time.
func slowClient(t *testing.T, store *tiertest.Store, memory int64) *Client {
	c := NewClient(store, memory)
	var active atomic.Int32
	store.SetHook(func(context.Context, tiertest.Op, string) error {
		defer active.Add(-1)
		if n, held := active.Add(1), c.Stats().CacheBytes; n > maxDownloads || held > memory+memory/50 {
			t.Errorf("%d concurrent requests, %d of %d bytes held", n, held, memory)
		}
		time.Sleep(20 * time.Millisecond)
		return nil
	})
	t.Cleanup(c.Close)
	return c
}

func TestRequestsAndBytesOfAReplay(t *testing.T) {
	const objectBytes, recordBytes, memory = 32 << 20, 4 << 10, 8 << 20
	stores, refs := map[int]*tiertest.Store{}, map[int]Ref{}
	for _, shards := range []int{1, 1024} {
		stores[shards], refs[shards] = uploaded(t, evenBlocks(shards, objectBytes/recordBytes/shards, recordBytes))
	}
	for _, c := range []struct {
		name                       string
		shards, read, readers      int
		shuffled                   bool
		maxRequests, maxPercentage uint64 // of the bytes that the shards have
	}{
		{"one reader reads ahead", 1, 1, 1, false, 40, 101},
		{"neighbours share requests", 1024, 1024, 1, false, 50, 101},
		{"a lone shard is read alone", 1024, 1, 1, false, 2, 101},
		{"useless read-ahead stops", 1024, 1024, 1, true, 1025, 135},
		{"more readers than memory", 1024, 1024, 1024, true, 4096, 500}, // each of a shard's two reads may miss; the rest depends on scheduling
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				each := objectBytes / recordBytes / c.shards
				store, ref := stores[c.shards], refs[c.shards]
				client, shards := slowClient(t, store, memory), make(chan int, c.read)
				for i, random := range rand.New(rand.NewPCG(1, 2)).Perm(c.read) {
					if c.shuffled {
						i = random
					}
					shards <- i
				}
				close(shards)
				for range c.readers {
					go func() {
						for shard := range shards {
							if n, err := readShard(t.Context(), client, ref, uint32(shard), 16<<10); n != each || err != nil {
								t.Errorf("shard %d: %d of %d blocks, %v", shard, n, each, err)
							}
						}
					}()
				}
				time.Sleep(time.Hour)
				s := client.Stats()
				percentage := 100 * (s.ReadBytes - uint64(ref.IndexBytes)) / uint64(ref.indexOffset()/int64(c.shards)*int64(c.read))
				t.Logf("%d requests, %d%% of the bytes, %d bytes cached", s.Gets.Total, percentage, s.CacheBytes)
				if s.Gets.Total > c.maxRequests || percentage < 100 || percentage > c.maxPercentage || s.CacheBytes > memory {
					t.Errorf("want at most %d requests and %d%%", c.maxRequests, c.maxPercentage)
				}
			})
		})
	}
}

func TestReadersShareADownloadThatOutlivesItsStarter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, ref := uploaded(t, evenBlocks(1, 10, 100))
		c := slowClient(t, store, 1<<20)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
		defer cancel()
		_, err := readShard(ctx, c, ref, 0, 1<<20)
		wantNamed(t, err, stream.CodeUnavailable)
		for range 50 {
			go func() {
				if n, err := readShard(t.Context(), c, ref, 0, 1<<20); n != 10 || err != nil {
					t.Errorf("%d blocks, %v", n, err)
				}
			}()
		}
		time.Sleep(time.Second)
		if s := c.Stats(); s.Gets != (Requests{Total: 2}) || s.CacheHits != 50 || s.CacheMisses != 1 {
			t.Errorf("%+v", s)
		}
	})
}

func TestFailuresAreNamedAndNotCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, ref := uploaded(t, evenBlocks(1, 3, chunkBytes))
		intact, c := store.Get(objectName), NewClient(store, 0)
		defer c.Close()
		fails := func(c *Client, blocks int, code stream.Code, text string) {
			t.Helper()
			n, err := readShard(t.Context(), c, ref, 0, 1<<20)
			if wantNamed(t, err, code); n != blocks || !strings.Contains(err.Error(), text) {
				t.Errorf("got %d blocks and %v, want %d and %q", n, err, blocks, text)
			}
			synctest.Wait()
		}
		fails(nil, 0, stream.CodeUnavailable, "without --tier-to")
		store.SetHook(func(context.Context, tiertest.Op, string) error { return errors.New("access denied") })
		fails(c, 0, stream.CodeUnavailable, "access denied")
		store.SetHook(func(ctx context.Context, _ tiertest.Op, _ string) error { <-ctx.Done(); return ctx.Err() })
		fails(c, 0, stream.CodeUnavailable, "sent nothing")
		store.SetHook(nil)
		store.Set(objectName, nil)
		fails(c, 0, stream.CodeCorrupt, "missing")

		damaged := bytes.Clone(intact)
		damaged[len(damaged)/2] ^= 1
		store.Set(objectName, damaged)
		fails(c, 1, stream.CodeCorrupt, "checksum")
		if res, err := c.Read(t.Context(), ref, Query{Shard: shardID(0), From: 3}); len(res.Blocks) != 1 {
			t.Errorf("the chunk after the corrupt one: %v", err)
		}
		store.Set(objectName, intact)
		if n, err := readShard(t.Context(), c, ref, 0, 1<<20); n != 3 || err != nil {
			t.Errorf("after the repair: %d blocks, %v", n, err)
		}
		if s := c.Stats(); s.Missing != 1 || s.Corrupt != 1 || s.LastDamaged != objectName || s.Gets.Failed != 3 {
			t.Errorf("%+v", s)
		}
	})
}

// breakingSource breaks every connection after a number of bytes.
type breakingSource struct {
	Source
	after int64
	with  error
}

func (s breakingSource) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := s.Source.OpenRange(ctx, name, offset, min(length, s.after))
	return io.NopCloser(io.MultiReader(body, iotest.ErrReader(s.with))), err
}

func TestABrokenDownloadIsResumedAndIsNotCorruption(t *testing.T) {
	store, ref := uploaded(t, evenBlocks(2, 10, chunkBytes/3))
	if err := Verify(t.Context(), breakingSource{store, chunkBytes, io.ErrUnexpectedEOF}, ref); err != nil {
		t.Error(err)
	}
	wantNamed(t, Verify(t.Context(), breakingSource{store, 10, io.ErrUnexpectedEOF}, ref), stream.CodeUnavailable)
}

func TestUnreadableSectorIsDamage(t *testing.T) {
	store, ref := uploaded(t, evenBlocks(2, 10, 100))
	err := Verify(t.Context(), breakingSource{store, 10, syscall.EIO}, ref)
	if name, ok := DamagedObject(err); !ok || name != ref.Name {
		t.Errorf("got %v", err)
	}
}
