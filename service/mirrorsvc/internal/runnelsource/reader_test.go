package runnelsource

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

func TestBacklogIsPipelinedCompressedAndCounted(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		const records = 24_000
		w.fill(records)
		r := w.open(w.describe("s"), 0, mirror.Place{})
		read, pages, begun := 0, 0, time.Now()
		for ; read < records; pages++ {
			page := w.next(r)
			for _, record := range page.Records {
				if string(record.Data) != numbered(read) {
					t.Fatalf("record %d is %.10q", read, record.Data)
				}
				read++
			}
			if page.BehindRecords != int64(records-read) || page.CaughtUp != (read == records) {
				t.Fatalf("after %d records: %d behind, caught up %v", read, page.BehindRecords, page.CaughtUp)
			}
		}
		if trips := int(time.Since(begun) / (50 * time.Millisecond)); trips > pages/3 {
			t.Errorf("%d pages took %d round trips", pages, trips)
		}
		if got := w.received.Load(); got > records*1000/10 {
			t.Errorf("%d bytes crossed the network", got)
		}
	})
}

func TestManyShardsShareASmallBudget(t *testing.T) {
	const shards, records = 1000, 4000
	simulate(t, shards, func(t *testing.T, w *world) {
		w.budget = memory.NewShare(8 << 20)
		ctx, cancel := context.WithCancel(w.ctx)
		var readers sync.WaitGroup
		defer readers.Wait()
		defer cancel()
		var read atomic.Int64
		of := w.describe("s")
		for shard := range uint32(shards) {
			r := w.open(of, shard, mirror.Place{})
			readers.Go(func() {
				for page, err := r.Next(ctx); ctx.Err() == nil; page, err = r.Next(ctx) {
					if read.Add(int64(len(page.Records))); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		time.Sleep(4 * time.Second)
		w.fill(records)
		time.Sleep(5 * time.Second)
		before := w.received.Load()
		time.Sleep(3 * time.Second)
		if idle := w.received.Load() - before; read.Load() != records || w.budget.Used() != 0 || idle > 1000 {
			t.Errorf("read %d records; idle readers hold %d bytes and have received %d", read.Load(), w.budget.Used(), idle)
		}
	})
}

func TestLargestRecordPassesASmallBudget(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		w.budget = memory.NewShare(1 << 20)
		w.Must(w.Broker.SetMaxRecordSize(w.ctx, "s", stream.MaxRecordBytes>>10))
		want := []string{"small", testenv.NoiseLine("large", stream.MaxRecordBytes-32), "last"}
		for _, data := range want {
			w.Put("s", data)
		}
		var got []string
		for r := w.open(w.describe("s"), 0, mirror.Place{}); len(got) < len(want); {
			for _, record := range w.next(r).Records {
				got = append(got, string(record.Data))
			}
		}
		if !slices.Equal(got, want) {
			t.Error("the records differ")
		}
	})
}

func TestIdleShardAdvancesItsTimeAndEnds(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		r := w.open(w.describe("s"), 0, mirror.Place{})
		var idle mirror.Page
		for range 5 {
			idle = w.next(r)
		}
		if age := w.nowMs() - idle.CompleteMs; !idle.CaughtUp || age > 1200 {
			t.Fatalf("the idle page %+v is %d ms old", idle, age)
		}
		w.Move("s", 0, 2)
		w.Put("s", "a")
		page := w.next(r)
		for len(page.Records) == 0 {
			page = w.next(r)
		}
		if arrived := page.Records[0].ArrivedMs; arrived < idle.CompleteMs || w.nowMs()-arrived > 500 {
			t.Errorf("complete until %d; a record of %d was read at %d", idle.CompleteMs, arrived, w.nowMs())
		}
		w.Must(w.Broker.SplitShard(w.ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1}))
		testenv.Eventually(t, "the shard ends", func() bool { return w.next(r).Ended })
	})
}

func TestSilentPartitionFailsReaders(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		w.Put("s", "a")
		of := w.describe("s")
		idle := w.open(of, 0, mirror.Place{})
		w.next(idle)
		w.next(idle)
		for _, r := range []mirror.Reader{idle, w.open(of, 0, mirror.Place{})} {
			w.fabric.Set(w.there, w.here, testnet.Silent)
			begun := time.Now()
			w.wantError(r, stream.CodeUnavailable, w.there.Addr(1))
			if took := time.Since(begun); took > 17*time.Second || w.budget.Used() != 0 {
				t.Errorf("the reader failed after %v, and holds %d bytes", took, w.budget.Used())
			}
			w.fabric.Heal()
			testenv.EventuallyNoError(t, "the source responds", func() error { _, err := w.source.Streams(w.ctx); return err })
		}
	})
}

func TestExpiredRecords(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		w.Put("s", "copied")
		copied := placeOf(w.first(mirror.Place{}).Records[0])
		w.skip(25 * time.Hour)
		if page := w.first(copied); page.Expired != nil {
			t.Errorf("only a copied record has expired, but got %+v", page.Expired)
		}
		w.Put("s", "missed")
		drained := func() bool {
			drained, err := w.source.Drained(w.ctx, w.describe("s"), []mirror.Progress{{Copied: copied}})
			w.Must(err)
			return drained
		}
		if drained() {
			t.Error("drained although a record is left")
		}
		if w.skip(25 * time.Hour); !drained() {
			t.Error("not drained although the last record has expired")
		}
		for _, after := range []mirror.Place{copied, {}} {
			if gap := w.first(after).Expired; gap == nil || !gap.Certain || gap.After != after {
				t.Errorf("after %+v: got the gap %+v", after, gap)
			}
		}
		w.Put("s", "kept")
		if page := w.first(copied); page.Expired == nil || page.Expired.Before != placeOf(page.Records[0]) {
			t.Errorf("got the gap %+v before %+v", page.Expired, page.Records)
		}
		w.createMirror()
		if page := w.first(mirror.Place{}); page.Expired != nil || len(page.Records) != 1 {
			t.Errorf("a new mirror got %+v", page)
		}
		w.Must(w.Broker.SplitShard(w.ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1}))
		w.skip(25 * time.Hour)
		if page := w.first(copied); page.Expired == nil || !page.Ended {
			t.Errorf("an expired shard gave %+v", page)
		}
	})
}

func TestSourceHasLostWhatWasCopied(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		w.Put("s", "a", "b")
		of, kept := w.describe("s"), placeOf(w.first(mirror.Place{}).Records[0])
		if page := w.first(kept); len(page.Records) != 1 || string(page.Records[0].Data) != "b" {
			t.Fatalf("got %+v from the middle of a block", page)
		}
		lost, other := kept, kept
		lost.Position += 5
		other.ArrivedMs--
		w.wantError(w.open(of, 0, lost), stream.CodeInvalidArgument, "lacks the copied record")
		w.wantError(w.open(of, 0, other), stream.CodeInvalidArgument, "lacks the copied record")
		w.wantError(w.open(of, 1, mirror.Place{}), stream.CodeInvalidArgument, "does not exist")

		shards, _ := w.Broker.Route(w.ctx, "s")
		w.Must(testbroker.RaisePositions(w.ctx, w.Broker, shards[0].Group))
		w.Put("s", "after the restore")
		w.wantError(w.open(of, 0, lost), stream.CodeInvalidArgument, "lacks the copied record")
		of.Shards[0].CreatedSec++
		w.wantError(w.open(of, 0, mirror.Place{}), stream.CodeInvalidArgument, "is not the shard")
	})
}

func TestRecreatedStreamIsNotRead(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		r := w.open(w.describe("s"), 0, mirror.Place{})
		w.next(r)
		w.Must(w.Broker.DeleteStream(w.ctx, "s", false))
		testenv.Eventually(t, "the stream is gone", func() bool { return !w.Broker.Exists("s") })
		w.Create("s", 1)
		w.Put("s", "a")
		w.wantError(r, stream.CodeNotFound, "another stream has its name")
	})
}

func TestCopyPassesForeignNumbersOn(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		arrivedMs, c := w.nowMs()-60_000, testbroker.NewCopy(t, w.Broker, "copy", 1, true)
		c.Append(0, arrivedMs, "a", "b")
		c.Complete(arrivedMs + 5)
		r := w.open(w.describe("copy"), 0, mirror.Place{Position: 1, Number: testbroker.ForeignNumber(0, 1), ArrivedMs: arrivedMs})
		want := mirror.Place{Position: 2, Number: testbroker.ForeignNumber(0, 2), ArrivedMs: arrivedMs}
		if got := w.next(r).Records; len(got) != 1 || placeOf(got[0]) != want || got[0].PartitionKey != "b" {
			t.Errorf("got %+v", got)
		}
		if got := w.next(r).CompleteMs; got != arrivedMs+5 {
			t.Errorf("complete until %d, but the copy only until %d", got, arrivedMs+5)
		}
	})
}
