package client_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

const name = "orders"

func limited(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// start makes a node with a stream, and a group of it.
func start(t *testing.T, shards int) *fakeGroup {
	t.Helper()
	return newFakeGroup(t, broker.Config{}, shards)
}

// put stores records 1 to n of each of some keys; their data is their number.
func (g *fakeGroup) put(t *testing.T, keys, from, to int) {
	t.Helper()
	var records []client.Record
	for n := from; n <= to; n++ {
		for k := range keys {
			records = append(records, client.Record{PartitionKey: fmt.Sprint("key-", k), Data: []byte(strconv.Itoa(n))})
		}
	}
	if _, err := g.client.PutMany(limited(t), name, records); err != nil {
		t.Fatal(err)
	}
}

// seen checks that every key's records are handled in order and without a gap. A record
// may come again; then all behind it do.
type seen struct {
	t      *testing.T
	want   int
	all    chan struct{} // closed when that many different records were handled
	mu     sync.Mutex
	last   map[string]int
	count  int
	double int
}

func expect(t *testing.T, records int) *seen {
	return &seen{t: t, want: records, all: make(chan struct{}), last: map[string]int{}}
}

func (s *seen) handle(_ context.Context, r consumer.Record) error {
	n, err := strconv.Atoi(string(r.Data))
	if err != nil {
		return consumer.Poison(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch last := s.last[r.PartitionKey]; {
	case n > last+1:
		s.t.Errorf("%s: %d was handled after %d", r.PartitionKey, n, last)
	case n <= last:
		s.double++
	default:
		s.last[r.PartitionKey] = n
		if s.count++; s.count == s.want {
			close(s.all)
		}
	}
	return nil
}

func (s *seen) wait() {
	s.t.Helper()
	select {
	case <-s.all:
	case <-limited(s.t).Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		s.t.Fatalf("%d of %d records were handled", s.count, s.want)
	}
}

// running is a member in the background.
type running struct {
	*consumer.Consumer
	end   context.CancelFunc
	ended chan error
}

func run(t *testing.T, c *consumer.Consumer, handle func(context.Context, consumer.Record) error) *running {
	t.Helper()
	ctx, end := context.WithCancel(t.Context())
	r := &running{Consumer: c, end: end, ended: make(chan error, 1)}
	go func() { r.ended <- c.Run(ctx, handle) }()
	t.Cleanup(end)
	return r
}

func (r *running) stop(t *testing.T) {
	t.Helper()
	r.end()
	if err := r.wait(t); err != nil {
		t.Errorf("the member ended with %v", err)
	}
}

func (r *running) wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-r.ended:
		return err
	case <-limited(t).Done():
		t.Fatal("the member does not end")
		return nil
	}
}

// Members come and go and the stream is resharded: everything is handled once, in order.
func TestHandOver(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 3)
		const keys, rounds, each = 20, 5, 20
		s := expect(t, keys*rounds*each)
		members := []*running{run(t, g.member(t), s.handle)}
		for i := range rounds {
			if i == 2 {
				if _, err := g.client.UpdateShardCount(limited(t), name, 5); err != nil {
					t.Fatal(err)
				}
			}
			g.put(t, keys, 1+i*each, (i+1)*each)
			members = append(members, run(t, g.member(t), s.handle))
			if i%2 == 1 {
				members[0].stop(t)
				members = members[1:]
			}
		}
		s.wait()
		for _, m := range members {
			m.stop(t)
		}
		if s.double != 0 {
			t.Errorf("%d records were handled twice though nobody died", s.double)
		}
	})
}

// A member that was taken for dead stores nothing, and the next one goes on where the last
// checkpoint was.
func TestFencing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		g.put(t, 1, 1, 3)
		fenced, done := make(chan error, 1), make(chan error, 1)
		var forgotten atomic.Bool
		zombie := run(t, g.member(t, consumer.WithCheckpoints(0), quick(0)), func(ctx context.Context, r consumer.Record) error {
			if string(r.Data) != "2" {
				return nil
			}
			if forgotten.Swap(true) {
				return errBad // the member has a new lease, but must leave the record to the next member
			}
			g.forget()
			<-ctx.Done()
			fenced <- context.Cause(ctx)
			done <- r.Checkpoint(context.Background())
			return ctx.Err()
		})
		s := expect(t, 2)
		s.last["key-0"] = 1 // was checkpointed
		for _, c := range []<-chan error{fenced, done} {
			select {
			case err := <-c:
				if stream.CodeOf(err) != stream.CodeFenced {
					t.Errorf("a member without a lease is told %v", err)
				}
			case <-limited(t).Done():
				t.Fatal("the handler goes on")
			}
		}
		zombie.stop(t)
		next := run(t, g.member(t), s.handle)
		s.wait()
		next.stop(t)
		if s.double != 0 {
			t.Errorf("%d records before the checkpoint were handled again", s.double)
		}
	})
}

// An outage of the cluster ends nothing.
func TestOutage(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 2)
		g.put(t, 5, 1, 10)
		s := expect(t, 100)
		m := run(t, g.member(t, consumer.WithCheckpoints(0)), s.handle)
		g.change(func() { g.refuse = stream.Errorf(stream.CodeUnavailable, "away") })
		g.put(t, 5, 11, 20)
		g.change(func() { g.refuse = nil })
		s.wait()
		m.stop(t)
		if s.double != 0 {
			t.Errorf("%d records were handled twice", s.double)
		}
	})
}

// There is no use in waiting for a place in a group, and nobody would know of it.
func TestAFullGroupEndsTheMember(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		full := stream.Errorf(stream.CodeLimitExceeded, "full")
		g.change(func() { g.refuse = full })
		if err := run(t, g.member(t), expect(t, 1).handle).wait(t); !errors.Is(err, full) {
			t.Errorf("the member ended with %v", err)
		}
	})
}

func TestDeletedStreamEndsTheMember(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := newFakeGroup(t, broker.Config{LifecycleDelay: time.Second}, 1) // the stream is DELETING for a while
		g.put(t, 1, 1, 1)
		s := expect(t, 1)
		m := run(t, g.member(t), s.handle)
		s.wait()
		if err := g.client.DeleteStream(limited(t), name); err != nil {
			t.Fatal(err)
		}
		if err := m.wait(t); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("the member ended with %v", err)
		}
	})
}

func TestManualCheckpoints(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		g.put(t, 1, 1, 5)
		records := make(chan consumer.Record, 10)
		begin := func() *running {
			return run(t, g.member(t, consumer.WithManualCheckpoints()), func(_ context.Context, r consumer.Record) error {
				records <- r
				return nil
			})
		}
		m := begin()
		for n := range 5 {
			r := <-records
			if n == 2 {
				if err := r.Checkpoint(limited(t)); err != nil {
					t.Fatal(err)
				}
			}
		}
		m.stop(t)
		m = begin()
		if r := <-records; string(r.Data) != "4" {
			t.Errorf("the next member begins with record %s, want 4", r.Data)
		}
		if _, err := g.client.UpdateShardCount(limited(t), name, 2); err != nil {
			t.Fatal(err)
		}
		g.put(t, 1, 6, 6)
		last := <-records // 5: its shard has ended, but is not finished
		if string(last.Data) != "5" {
			t.Fatalf("record %s, want 5", last.Data)
		}
		if err := last.Checkpoint(limited(t)); err != nil {
			t.Fatal(err)
		}
		if r := <-records; string(r.Data) != "6" {
			t.Errorf("record %s of the child, want 6", r.Data)
		}
		m.stop(t)
	})
}

func TestPauseAndProgress(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		var handled atomic.Int32
		g.put(t, 1, 1, 1)
		first, paused := make(chan struct{}), make(chan struct{})
		s := expect(t, 10)
		m := run(t, g.member(t), func(ctx context.Context, r consumer.Record) error {
			if handled.Add(1) == 1 {
				close(first)
				<-paused
			}
			return s.handle(ctx, r)
		})
		<-first
		m.Pause()
		close(paused)
		g.put(t, 1, 2, 10)
		shard := stream.ShardName(0)
		if p := m.Progress(); len(p) != 1 || !p[0].Paused || p[0].Shard != shard {
			t.Errorf("progress %+v", p)
		}
		m.Resume()
		s.wait()
		m.stop(t)
	})
}

func TestBatches(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		g.put(t, 1, 1, 95)
		s, largest := expect(t, 95), 0
		ctx, end := context.WithCancel(limited(t))
		defer end()
		failed := false
		err := g.member(t).RunBatches(ctx, 10, func(ctx context.Context, records []consumer.Record) error {
			largest = max(largest, len(records))
			if !failed {
				failed = true
				return errors.New("a batch that fails comes again")
			}
			for _, r := range records {
				if err := s.handle(ctx, r); err != nil {
					return err
				}
			}
			if string(records[len(records)-1].Data) == "95" {
				end()
			}
			return nil
		})
		if err != nil || largest != 10 || s.count != 95 || s.double != 0 {
			t.Errorf("%v; the largest batch had %d records, %d were handled, %d again", err, largest, s.count, s.double)
		}
	})
}
