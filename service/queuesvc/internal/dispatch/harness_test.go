package dispatch

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

const timeout = 3 * time.Second

// fixture is a real broker and key-value store with a stream "s" and a queue on it.
type fixture struct {
	*testbroker.Node
	t        testing.TB
	m        *Manager
	q        Queue
	queues   sync.Map
	stopping chan struct{}
	puts     int
	skipped  atomic.Int64 // added to both of the node's clocks
	skew     atomic.Int64 // added to its wall clock
}

func simulate(t *testing.T, shards int, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) { test(t, newFixture(t, shards)) })
}

func newFixture(t testing.TB, shards int) *fixture {
	f := &fixture{t: t, stopping: make(chan struct{})}
	began := time.Now()
	f.Node = testbroker.Start(t, func(c *broker.Config) {
		*c = c.WithClock(
			func() time.Time { return time.Now().Add(time.Duration(f.skipped.Load() + f.skew.Load())) },
			func() time.Duration { return time.Since(began) + time.Duration(f.skipped.Load()) })
	})
	f.Create("s", shards)
	f.define(Queue{ID: 1, MaxReceives: 2})
	f.takeOver()
	return f
}

// define stores a queue and makes it the current one.
func (f *fixture) define(q Queue) {
	q.Name, q.Stream, q.Visibility = fmt.Sprint("q", q.ID), f.Broker.Incarnation("s"), timeout
	f.q = q
	f.queues.Store(q.Name, q)
}

// takeOver switches to a new Manager. The old one keeps running, like a deposed leader.
func (f *fixture) takeOver() {
	f.m = New(Config{
		Broker: f.Broker, KV: f.KV, Stopping: f.stopping,
		Lookup: func(name string) (Queue, bool) {
			stored, _ := f.queues.Load(name)
			q, ok := stored.(Queue)
			return q, ok
		},
		List: func() (all []Queue) {
			for _, q := range f.queues.Range {
				all = append(all, q.(Queue))
			}
			return all
		},
	})
}

func (f *fixture) put(n int) (data []string) {
	for range n {
		f.puts++
		data = append(data, fmt.Sprintf("%08d", f.puts))
	}
	for part := range slices.Chunk(data, stream.MaxPutRecords) {
		f.Put("s", part...)
	}
	return data
}

func (f *fixture) receive(req ReceiveRequest) []Record {
	f.t.Helper()
	records, err := f.m.Receive(f.t.Context(), f.q, req)
	f.Must(err)
	return records
}

// drain receives until nothing is visible.
func (f *fixture) drain(dead bool) (all []Record) {
	f.t.Helper()
	for {
		records := f.receive(ReceiveRequest{Dead: dead, Limit: MaxBatch})
		if len(records) == 0 {
			return all
		}
		all = append(all, records...)
	}
}

func (f *fixture) succeed(results []error, err error) {
	f.t.Helper()
	f.Must(errors.Join(append(results, err)...))
}

func (f *fixture) ack(dead bool, records []Record) {
	f.t.Helper()
	for part := range slices.Chunk(records, MaxBatch) {
		f.succeed(f.m.Acknowledge(f.t.Context(), f.q, dead, handles(part)))
	}
}

func (f *fixture) wantAck(dead bool, handles []string, want ...ledger.Outcome) {
	f.t.Helper()
	got, err := f.m.Acknowledge(f.t.Context(), f.q, dead, handles)
	if f.Must(err); !slices.EqualFunc(got, want, func(err error, o ledger.Outcome) bool { return err == outcomeErrors[o] }) {
		f.t.Fatalf("results %v, want the outcomes %v", got, want)
	}
}

func (f *fixture) wantData(records []Record, want ...string) []Record {
	f.t.Helper()
	var got []string
	for _, r := range records {
		got = append(got, string(r.Data))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		f.t.Fatalf("received %d records %.200s, want %d: %.200s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
	return records
}

func (f *fixture) wantStats(want Stats) {
	f.t.Helper()
	got, err := f.m.Stats(f.t.Context(), f.q)
	f.Must(err)
	if got.OldestAgeMs = 0; got != want {
		f.t.Fatalf("stats\n got %+v\nwant %+v", got, want)
	}
}

func (f *fixture) rows() int {
	keys := ledger.Keys(f.q.ID)
	page, err := f.KV.Scan(f.t.Context(), keys.Partition(), kv.Query{Range: keys.All()})
	f.Must(err)
	return len(page.Items)
}

func handles(records []Record) (all []string) {
	for _, r := range records {
		all = append(all, r.Handle)
	}
	return all
}

// skip advances the node's clocks without simulating the time between. Reads in progress finish first:
// one that spanned the skip would last for hours, which their timeout rules out on a real node.
func (f *fixture) skip(d time.Duration) {
	synctest.Wait()
	f.skipped.Add(int64(d))
}
