package deliverysvc

import (
	"bytes"
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/stream"
)

// scriptedSubscription returns its errors and then its event. A nil error waits for the context.
type scriptedSubscription struct {
	errs    []error
	event   stream.SubscriptionEvent
	rewinds []stream.Position
	reads   int
	delay   time.Duration // of each read
}

func (s *scriptedSubscription) Next(ctx context.Context, _ int) (none stream.SubscriptionEvent, err error) {
	s.reads++
	time.Sleep(s.delay)
	if len(s.errs) == 0 {
		return s.event, nil
	}
	if err, s.errs = s.errs[0], s.errs[1:]; err != nil {
		return none, err
	}
	<-ctx.Done()
	return none, ctx.Err()
}

func (s *scriptedSubscription) Rewind(to stream.Position) { s.rewinds = append(s.rewinds, to) }

func (s *scriptedSubscription) Close() {}

func (s *scriptedSubscription) Idle() stream.SubscriptionEvent {
	return stream.SubscriptionEvent{Next: 7}
}

func TestDirectReaderOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down, gone := stream.Errorf(stream.CodeUnavailable, "no leader"), stream.Errorf(stream.CodeNotFound, "deleted")
		s := &scriptedSubscription{errs: []error{down, nil, down}, event: stream.SubscriptionEvent{Next: 9, MillisBehind: 3, Ended: true}}
		r := openReader(t, newReadMemory(memory.NewShare(1<<20)), "s", s).(*directReader)
		_, ended, err := r.Next(t.Context())
		if err != nil || !ended || r.Position() != 9 || r.MillisBehind() != 3 || !reflect.DeepEqual(s.rewinds, []stream.Position{7, 7, 7}) {
			t.Errorf("ended %t at %d after rewinds to %v: %v", ended, r.Position(), s.rewinds, err)
		}
		s.errs = []error{gone}
		if _, _, err := r.Next(t.Context()); !errors.Is(err, gone) {
			t.Errorf("a deleted stream gives %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s.errs = []error{nil}
		if _, _, err := r.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an ended context gives %v", err)
		}
	})
}

func TestRecordsAreVerifiedAndShareNoMemoryWithTheLog(t *testing.T) {
	put := []stream.Record{{PartitionKey: "a", Data: []byte("1")}, {PartitionKey: "b", Data: []byte("2")}, {PartitionKey: "c", Data: []byte("3")}}
	h := stream.BlockHeader{First: 10, ArrivedMs: 5001, Count: 3, Bytes: 6}
	body := frames.Append(nil, frames.Fast, stream.AppendBlockBody(nil, put))
	want := []delivery.Record{{
		Data: []byte("2"), PartitionKey: "b", ArrivedMs: 5001, Sequence: stream.Sequence{CreatedSec: 4, Position: 11, ArrivedSec: 5, Shard: 2},
	}}
	for _, stored := range [][]byte{stream.AppendBlock(nil, h, put), stream.AppendCompressedBlock(nil, h, body, stream.ShardID{}, nil)} {
		block, err := stream.ParseCompressedBlock(stored)
		if err != nil {
			t.Fatal(err)
		}
		event := stream.SubscriptionEvent{Blocks: []stream.ReadBlock{{Block: block, First: 11, Last: 11}}}
		event.Shard.ID.Index, event.Shard.Start.CreatedSec = 2, 4
		got, err := recordsOf(&event, nil)
		clear(stored[len(stored)-10:])
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v: %v", got, err)
		}
		if _, err := recordsOf(&event, nil); stream.CodeOf(err) != stream.CodeCorrupt {
			t.Errorf("a corrupted block gives %v", err)
		}
	}
}

func TestOnlyLargeReadsBorrowMemory(t *testing.T) {
	for size, borrows := range map[int]bool{100: false, leastBorrowed: true} {
		put := []stream.Record{{PartitionKey: "a", Data: bytes.Repeat([]byte("x"), size)}}
		h := stream.BlockHeader{First: 10, Count: 1, Bytes: uint64(size) + 1}
		body := frames.Append(nil, frames.Fast, stream.AppendBlockBody(nil, put))
		var event stream.SubscriptionEvent
		for _, stored := range [][]byte{stream.AppendBlock(nil, h, put), stream.AppendCompressedBlock(nil, h, body, stream.ShardID{}, nil)} {
			block, err := stream.ParseCompressedBlock(stored)
			if err != nil {
				t.Fatal(err)
			}
			event.Blocks = append(event.Blocks, stream.ReadBlock{Block: block, First: 10, Last: 10})
		}
		var arena borrow.Arena
		got, err := recordsOf(&event, &arena)
		if err != nil || len(got) != 2 {
			t.Fatalf("%d records: %v", len(got), err)
		}
		for _, stored := range event.Blocks {
			clear(stored.Block.Encoded())
		}
		intact := func(r delivery.Record) bool { return r.PartitionKey == "a" && bytes.Equal(r.Data, put[0].Data) }
		if !intact(got[0]) || !intact(got[1]) {
			t.Errorf("records of %d bytes differ from those that were put", size)
		}
		if arena.Release(); intact(got[0]) == borrows || intact(got[1]) == borrows {
			t.Errorf("records of %d bytes are borrowed: %t", size, !borrows)
		}
	}
}

func TestStartAtATimeReadsDirectly(t *testing.T) {
	var got broker.From
	d := directReads{subscribe: func(_ context.Context, _, _ string, from broker.From, _ broker.Terms) (subscription, error) {
		got = from
		return &scriptedSubscription{}, nil
	}}
	_, err := d.Subscribe(t.Context(), "s", "shard", client.AtTime(time.UnixMilli(5001)))
	if err != nil || got.Kind != broker.AtTimestamp || got.TimestampMs != 5001 {
		t.Errorf("subscribed from %+v: %v", got, err)
	}
}

func TestBrokerRereadsABlockThatCannotBeExpanded(t *testing.T) {
	reported := stream.Errorf(stream.CodeCorrupt, "reported by the broker")
	d := directReads{memory: newReadMemory(memory.NewShare(1 << 20))}
	d.subscribe = func(_ context.Context, _, _ string, from broker.From, terms broker.Terms) (subscription, error) {
		if terms.AcceptCompressed {
			return &scriptedSubscription{event: compressedEvent(t, 1000, true)}, nil
		}
		if from.Kind != broker.AtPosition || from.Position != 7 {
			t.Errorf("read again from %+v", from)
		}
		return &scriptedSubscription{errs: []error{reported}}, nil
	}
	r, err := d.Subscribe(t.Context(), "s", "shard", client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := r.Next(t.Context()); err == nil || err.Error() != reported.Error() || r.Position() != 7 {
		t.Errorf("at %d: %v", r.Position(), err)
	}
}

func TestDirectReaderReadsDependentAndVectorBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 24)
		records := append(blockmix.Events("", 200), blockmix.Large("large"))
		results, err := n.Broker.Put(t.Context(), "s", records)
		n.Must(errors.Join(err, blockmix.WantStored(n.Broker.Cluster().Store())))
		want := map[uint32][]delivery.Record{}
		for i, r := range results {
			want[r.Shard] = append(want[r.Shard], delivery.Record{Data: records[i].Data, Sequence: r.Sequence})
		}
		d := directReads{memory: newReadMemory(memory.NewShare(64 << 20))}
		d.subscribe = func(ctx context.Context, name, shard string, from broker.From, terms broker.Terms) (subscription, error) {
			if !terms.AcceptCompressed || !compression.AcceptsVector(ctx) {
				t.Error("the reader leaves the expansion to the broker")
			}
			return n.Broker.SubscribeOn(ctx, name, shard, from, terms)
		}
		for shard, want := range want {
			r, err := d.Subscribe(t.Context(), "s", stream.ShardName(shard), client.Horizon())
			n.Must(err)
			got, _, err := r.Next(t.Context())
			if !slices.EqualFunc(got, want, func(a, b delivery.Record) bool { return a.Sequence == b.Sequence && bytes.Equal(a.Data, b.Data) }) {
				t.Errorf("shard %d: the %d records differ from the %d that were put: %v", shard, len(got), len(want), err)
			}
			r.Close()
		}
	})
}
