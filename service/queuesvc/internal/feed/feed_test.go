package feed

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/stream"
)

// open returns a feed of a new stream, and checks at the end that it returns all its memory.
func open(t *testing.T, shards, records int, beforeRead func(context.Context, uint32) error) (*testbroker.Node, *Feed) {
	n, budget := testbroker.Start(t), &Budget{Limit: 32 << 20}
	n.Create("s", shards)
	data := make([]string, records)
	for i := range data {
		data[i] = fmt.Sprint(i)
	}
	n.Put("s", data...)
	f, err := New(n.Broker.Cluster().Context(), Source{Broker: n.Broker, Stream: n.Broker.Incarnation("s"), beforeRead: beforeRead}, nil, budget, func() {})
	n.Must(err)
	t.Cleanup(func() {
		f.Close()
		if synctest.Wait(); budget.Used() != 0 {
			t.Errorf("a closed feed holds %d bytes", budget.Used())
		}
	})
	f.ReadAhead()
	synctest.Wait()
	return n, f
}

func take(f *Feed, limit int) (taken []Record) {
	f.Take(func(r *Record) bool {
		if len(taken) == limit {
			return false
		}
		taken = append(taken, *r)
		return true
	})
	return taken
}

func TestShardsTakeTurnsAndUnreadableOnesBlockNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repaired := make(chan struct{})
		var failing atomic.Bool
		failing.Store(true)
		_, f := open(t, 12, 500, func(_ context.Context, shard uint32) error {
			if shard == 0 {
				<-repaired
			} else if shard == 1 && failing.Load() {
				return stream.Errorf(stream.CodeCorrupt, "bad block")
			}
			return nil
		})
		served := map[uint32]bool{}
		for range 10 {
			served[take(f, 1)[0].Sequence.Shard] = true
		}
		time.Sleep(slowRead + time.Millisecond)
		if len(served) != 10 || f.Busy() || !strings.HasSuffix(f.Problem(), "000001: bad block") {
			t.Errorf("served %v; busy: %v; problem: %q", served, f.Busy(), f.Problem())
		}
		failing.Store(false)
		close(repaired)
		time.Sleep(2 * maxBackoff)
		if rest := take(f, 500); len(rest) != 490 || f.Problem() != "" {
			t.Errorf("after the repair: %d records; problem: %q", len(rest), f.Problem())
		}
	})
}

func TestIdleShardsAreNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		n, f := open(t, 300, 1, func(context.Context, uint32) error { reads.Add(1); return nil })
		time.Sleep(pollWait + time.Second)
		n.Put("s", "new")
		if synctest.Wait(); len(take(f, 10)) != 2 || reads.Load() != 2 {
			t.Errorf("two records were not delivered with two reads, but %d", reads.Load())
		}
	})
}

// After a restore, the queue's state can name records that the stream does not have.
func TestRecordIsGoneOnlyOnceItsGroupHasPassedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, f := open(t, 12, 1, nil)
		last := take(f, 1)[0].Sequence
		reread := func() *Chunk {
			f.Reread(last.Shard, last.Position+1, true)
			time.Sleep(time.Second)
			return f.Reread(last.Shard, last.Position+1, true)
		}
		if reread() != nil {
			t.Fatal("a position that the group has not reached is reported as gone")
		}
		for i := range 40 {
			if key := fmt.Sprint(i); !stream.EvenRanges(12)[last.Shard].Contains(stream.HashOf(key)) {
				n.Put("s", key)
			}
		}
		time.Sleep(time.Second)
		if c := reread(); c == nil || c.At(last.Position+1) != nil {
			t.Errorf("the chunk %+v does not show that the record is gone", c)
		}
	})
}

func TestGoldenStart(t *testing.T) {
	const golden = "\x01\x01\x05\x02\xac\x02"
	want := Start{2: 300, 1: 5}
	if got, err := ParseStart([]byte(golden)); err != nil || !maps.Equal(got, want) || string(want.Encode()) != golden {
		t.Errorf("decoded %v, %v; encoded %x", got, err, want.Encode())
	}
	for _, bad := range []string{"\x02", golden[:2], golden[:5]} {
		if _, err := ParseStart([]byte(bad)); stream.CodeOf(err) != stream.CodeCorrupt {
			t.Errorf("%x: %v", bad, err)
		}
	}
}
