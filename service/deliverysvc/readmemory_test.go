package deliverysvc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// compressedEvent returns an event with one record of that size, at position 7.
func compressedEvent(t *testing.T, size int, truncated bool) stream.SubscriptionEvent {
	t.Helper()
	body := frames.Append(nil, frames.Fast, stream.AppendBlockBody(nil, []stream.Record{{PartitionKey: "a", Data: make([]byte, size)}}))
	if truncated {
		body = body[:len(body)-1]
	}
	h := stream.BlockHeader{First: 7, Count: 1, Bytes: uint64(size) + 1}
	block, err := stream.ParseCompressedBlock(stream.AppendCompressedBlock(nil, h, body, stream.ShardID{}, nil))
	if err != nil {
		t.Fatal(err)
	}
	return stream.SubscriptionEvent{Blocks: []stream.ReadBlock{{Block: block, First: 7, Last: 7}}, Next: 8}
}

func openReader(t *testing.T, m *readMemory, name string, s subscription) delivery.Reader {
	t.Helper()
	subscribe := func(context.Context, string, string, broker.From, broker.Terms) (subscription, error) { return s, nil }
	r, err := directReads{subscribe: subscribe, memory: m}.Subscribe(t.Context(), name, "shard", client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestReadsAndExpansionsWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		share := memory.NewShare(1 << 20)
		share.Add(1 << 20)
		s := &scriptedSubscription{event: compressedEvent(t, 2<<20, false)}
		r := openReader(t, newReadMemory(share), "s", s)
		got := make(chan []delivery.Record, 1)
		go func() {
			records, _, _ := r.Next(t.Context())
			got <- records
		}()
		if synctest.Wait(); s.reads != 0 {
			t.Error("the shard was read while the share was full")
		}
		share.Set(1)
		if synctest.Wait(); len(got) != 0 || len(s.rewinds) != 1 || share.Used() != 1 {
			t.Errorf("without room to expand: %d results, rewinds to %v, %d bytes used", len(got), s.rewinds, share.Used())
		}
		share.Release(1)
		if records := <-got; len(records) != 1 || share.Used() != 0 {
			t.Errorf("%d records, and %d bytes are still used", len(records), share.Used())
		}
	})
}

func TestWaitingForRecordsHoldsNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newReadMemory(memory.NewShare(1 << 20))
		s := &scriptedSubscription{errs: []error{nil, nil}}
		r := openReader(t, m, "s", s)
		go func() { _, _, _ = r.Next(t.Context()) }()
		if synctest.Wait(); s.reads != 2 || m.share.Used() != 0 || len(m.streams) != 0 {
			t.Errorf("after %d reads, %d streams hold %d bytes", s.reads, len(m.streams), m.share.Used())
		}
	})
}

func TestStalledReadsDoNotBlockOtherStreams(t *testing.T) {
	for size, limit := range map[int64]time.Duration{32 << 20: 0, 1 << 20: readsPerStream * stalledAfter} {
		synctest.Test(t, func(t *testing.T) {
			m, event := newReadMemory(memory.NewShare(size)), compressedEvent(t, 100, false)
			for range 1000 {
				r := openReader(t, m, "stalled", &scriptedSubscription{event: event, delay: time.Hour})
				go func() {
					if records, _, err := r.Next(t.Context()); len(records) != 1 {
						t.Errorf("a slow read returned %d records: %v", len(records), err)
					}
				}()
			}
			synctest.Wait()
			began := time.Now()
			_, _, err := openReader(t, m, "healthy", &scriptedSubscription{event: event}).Next(t.Context())
			if took := time.Since(began); err != nil || took > limit {
				t.Errorf("with a share of %d bytes, a read took %v: %v", size, took, err)
			}
			if time.Sleep(2 * time.Hour); m.share.Used() != 0 {
				t.Errorf("%d bytes are still used", m.share.Used())
			}
		})
	}
}

// peerSubscription reads from a peer. A read from "hung" takes until the test ends.
type peerSubscription struct {
	subscription
	t    *testing.T
	peer string
}

func (s peerSubscription) ReadPeer(context.Context) string { return s.peer }
func (peerSubscription) Idle() stream.SubscriptionEvent    { return stream.SubscriptionEvent{Next: 7} }
func (peerSubscription) Rewind(stream.Position)            {}

func (s peerSubscription) Next(context.Context, int) (stream.SubscriptionEvent, error) {
	if s.peer == "hung" {
		<-s.t.Context().Done()
		return stream.SubscriptionEvent{}, s.t.Context().Err()
	}
	return compressedEvent(s.t, 100, false), nil
}

func TestShardsOfAHungNodeDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newReadMemory(memory.NewShare(32 * usualReservation))
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			for range 2 * readsPerStream {
				r := openReader(t, m, name, peerSubscription{t: t, peer: "hung"})
				go func() { _, _, _ = r.Next(t.Context()) }() // ends with the test
			}
		}
		synctest.Wait()
		begun := time.Now()
		for _, peer := range []string{"", "healthy"} {
			records, _, err := openReader(t, m, "a", peerSubscription{t: t, peer: peer}).Next(t.Context())
			if len(records) != 1 || err != nil || time.Since(begun) > 0 {
				t.Errorf("from %q: %d records after %v: %v", peer, len(records), time.Since(begun), err)
			}
		}
	})
}
