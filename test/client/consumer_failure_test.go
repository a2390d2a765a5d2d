package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
)

var errBad = errors.New("can not be handled")

// quick does not let tests wait for second attempts.
func quick(attempts int) consumer.Option {
	return consumer.WithRetry(attempts, time.Millisecond, time.Millisecond)
}

func TestAnErrorEndsTheMember(t *testing.T) {
	for _, c := range []struct {
		name     string
		err      error
		attempts int
	}{
		{"after the attempts", errBad, 3},
		{"at once if no other attempt can help", consumer.Poison(errBad), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := start(t, 1)
			g.put(t, 1, 1, 3)
			calls := 0
			m := run(t, g.member(t, quick(3)), func(_ context.Context, r consumer.Record) error {
				if string(r.Data) != "2" {
					return nil
				}
				calls++
				return c.err
			})
			err := m.wait(t)
			failed, is := errors.AsType[*consumer.HandlerError](err)
			if !is || !errors.Is(err, errBad) || failed.Attempts != c.attempts || calls != c.attempts {
				t.Fatalf("after %d calls the member ended with %v", calls, err)
			}
			s := expect(t, 2)
			s.last["key-0"] = 1
			next := run(t, g.member(t), s.handle)
			s.wait()
			next.stop(t)
			if s.double != 0 {
				t.Error("what was done before the failure was not stored")
			}
		})
	}
}

// A record that failed is held up like any other: while its shard is paused, and while others
// may have the shard.
func TestAttemptsArePaused(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		g.put(t, 1, 1, 1)
		s := expect(t, 1)
		c := g.member(t, quick(0))
		failed := make(chan struct{})
		var attempts atomic.Int32
		m := run(t, c, func(ctx context.Context, r consumer.Record) error {
			if c.Progress()[0].Paused {
				t.Error("a record is handled though its shard is paused")
			}
			if attempts.Add(1) == 1 {
				c.Pause()
				close(failed)
				return errBad
			}
			return s.handle(ctx, r)
		})
		<-failed
		time.Sleep(time.Second) // far longer than the pause between attempts
		if n := attempts.Load(); n != 1 {
			t.Errorf("%d attempts before Resume, want 1", n)
		}
		c.Resume()
		s.wait()
		m.stop(t)
	})
}

// letters notes what was given up.
type letters struct {
	mu   sync.Mutex
	data []string
}

func (l *letters) OnDeadLetter(records []consumer.Record, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(why, errBad) {
		l.data = append(l.data, string(records[0].Data))
	}
}

func TestDeadLetters(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		const dead = "dead"
		testcluster.Create(t, g.client, dead, 1)
		g.put(t, 1, 1, 5)
		var told letters
		s := expect(t, 4)
		m := run(t, g.member(t, quick(2), consumer.WithDeadLetters(dead), consumer.WithHooks(&told)), func(ctx context.Context, r consumer.Record) error {
			if string(r.Data) != "3" {
				return s.handle(ctx, r)
			}
			s.mu.Lock()
			s.last[r.PartitionKey] = 3
			s.mu.Unlock()
			return errBad
		})
		s.wait()
		m.stop(t)
		n := 0
		for r, err := range g.client.ReadShard(limited(t), dead, "shardId-000000000000", client.Horizon()) {
			if err != nil || r.PartitionKey != "key-0" || string(r.Data) != "3" {
				t.Errorf("a dead letter %q of %q, %v", r.Data, r.PartitionKey, err)
			}
			n++
		}
		if n != 1 || len(told.data) != 1 || told.data[0] != "3" {
			t.Errorf("%d dead letters; the hook was told of %q", n, told.data)
		}
	})
}

// A record that was given up is done as soon as all before it is, though nobody says so: it
// neither comes again nor holds up the shard's children.
func TestDeadLettersWithManualCheckpoints(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		g := start(t, 1)
		const dead = "dead"
		testcluster.Create(t, g.client, dead, 1)
		g.put(t, 1, 1, 5)
		var told letters
		good := make(chan consumer.Record, 10)
		begin := func() *running {
			return run(t, g.member(t, quick(1), consumer.WithDeadLetters(dead), consumer.WithHooks(&told), consumer.WithManualCheckpoints()), func(_ context.Context, r consumer.Record) error {
				if n := string(r.Data); n == "2" || n == "4" || n == "5" {
					return errBad
				}
				good <- r
				return nil
			})
		}
		m := begin()
		first := <-good
		<-good // 3: now 2 was given up
		if _, err := g.client.UpdateShardCount(limited(t), name, 2); err != nil {
			t.Fatal(err)
		}
		if _, err := g.client.WaitActive(limited(t), name); err != nil { // else 6 may go to the parent
			t.Fatal(err)
		}
		g.put(t, 1, 6, 6)
		if err := first.Checkpoint(limited(t)); err != nil {
			t.Fatal(err)
		}
		m.stop(t)
		m = begin()
		third := <-good
		if string(third.Data) != "3" {
			t.Fatalf("the next member begins with record %s, want 3", third.Data)
		}
		if err := third.Checkpoint(limited(t)); err != nil {
			t.Fatal(err)
		}
		select {
		case r := <-good:
			if string(r.Data) != "6" {
				t.Errorf("record %s of the child, want 6", r.Data)
			}
		case <-limited(t).Done():
			t.Fatal("the child is never read")
		}
		m.stop(t)
		if n := strings.Count(strings.Join(told.data, ""), "2"); n != 1 {
			t.Errorf("record 2 was given up %d times", n)
		}
	})
}
