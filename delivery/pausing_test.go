package delivery

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// delayed is a destination that takes longer than a session for a batch.
type delayed struct{ destination.Destination }

func (d delayed) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	if err := retry.Wait(ctx, 50*time.Second); err != nil {
		return nil, err
	}
	return d.Destination.Deliver(ctx, b)
}

func TestPauseStopsARetryOfDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, aside := newMemoryCluster(t, 1), newShelf(t)
		to := &picky{takes: func(string) *destination.Failure { return &destination.Failure{Code: "Bad"} }}
		var paused atomic.Bool
		e, stop := run(Config{
			Streams: &fixed{streams: []Stream{orders(0)}, changed: make(chan struct{})}, Source: source,
			Paused: func(uint64) string {
				if paused.Load() {
					return "a user paused it"
				}
				return ""
			},
			Open: func(s *Stream, version int, d *definition.Definition) (*Route, error) {
				names, err := d.S3.Namer(s.Name, version)
				return &Route{To: delayed{to}, Kind: "picky-failed", Aside: setaside.New(aside, names), Failures: setaside.New(archive{aside}, names)}, err
			},
		})
		defer stop()
		source.put(0, "a")
		time.Sleep(time.Minute)
		to.set(func(string) *destination.Failure { return nil }, nil)
		retry := func() error {
			_, err := e.DeliverAgain(t.Context(), "orders", 1, setaside.Which{}, false)
			return err
		}
		interrupted := make(chan error, 1)
		go func() { interrupted <- retry() }()
		time.Sleep(time.Second)

		paused.Store(true)
		if err := e.AwaitPause(t.Context(), orders(0).ID); err != nil {
			t.Fatal(err)
		}
		if err := retry(); stream.CodeOf(err) != stream.CodeInUse {
			t.Errorf("a retry during the pause: %v", err)
		}
		if err := <-interrupted; err == nil || len(to.got) > 0 {
			t.Errorf("the retry that the pause met: %v; %q arrived", err, to.got)
		}

		paused.Store(false)
		if err := retry(); err != nil || len(to.got) != 1 {
			t.Errorf("a retry after the pause: %v; %q arrived", err, to.got)
		}
	})
}

// partitioned is the source and the destination of a node that can be cut off from its cluster.
type partitioned struct {
	Source
	destination.Destination
	cut, destinationDown    atomic.Bool
	pauseStored, pauseKnown atomic.Bool
	attempts                atomic.Int32
}

var errCut = stream.Errorf(stream.CodeUnavailable, "the node is cut off")

func (p *partitioned) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	if p.cut.Load() {
		return client.Leases{}, errCut
	}
	return p.Source.Heartbeat(ctx, name, h)
}

func (p *partitioned) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	p.attempts.Add(1)
	if p.destinationDown.Load() {
		return nil, errors.New("the destination is down")
	}
	return p.Destination.Deliver(ctx, b)
}

// config returns the configuration of an engine that learns of a pause only through its read barrier.
func (p *partitioned) config(t *testing.T) Config {
	aside := newShelf(t)
	return Config{
		Streams: &fixed{streams: []Stream{orders(0)}, changed: make(chan struct{})}, Source: p,
		Paused: func(uint64) string {
			if p.pauseKnown.Load() {
				return "a user paused it"
			}
			return ""
		},
		ReadBarrier: func(context.Context) error {
			if p.cut.Load() {
				return errCut
			}
			p.pauseKnown.Store(p.pauseStored.Load())
			return nil
		},
		Open: func(s *Stream, version int, d *definition.Definition) (*Route, error) {
			names, err := d.S3.Namer(s.Name, version)
			return &Route{
				To: p, Kind: "picky-failed", Retry: time.Hour,
				Aside: setaside.New(aside, names), Failures: setaside.New(archive{aside}, names),
			}, err
		},
	}
}

func TestNodeOutsideTheGroupWritesNothingDuringAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, to := newMemoryCluster(t, 1), &picky{takes: func(string) *destination.Failure { return nil }}
		node := &partitioned{Source: source, Destination: to}
		node.destinationDown.Store(true)
		_, stop := run(node.config(t))
		defer stop()
		source.put(0, "a")
		testenv.Eventually(t, "the batch is being retried", func() bool { return node.attempts.Load() > 1 })

		node.cut.Store(true)
		time.Sleep(session)
		node.pauseStored.Store(true)
		node.destinationDown.Store(false)
		node.attempts.Store(0)
		for _, cut := range []bool{true, false} {
			node.cut.Store(cut)
			time.Sleep(10 * time.Minute)
			if got := node.attempts.Load(); got > 0 {
				t.Fatalf("%d batches were sent during the pause; the node is cut off: %t", got, cut)
			}
		}

		node.pauseStored.Store(false)
		node.pauseKnown.Store(false)
		time.Sleep(time.Minute)
		if got := node.attempts.Load(); got != 1 {
			t.Errorf("%d batches were sent after the pause, want 1", got)
		}
	})
}

func TestRetryOfDeadLettersChecksForAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := newMemoryCluster(t, 1)
		to := &picky{takes: func(string) *destination.Failure { return &destination.Failure{Code: "Bad"} }}
		node := &partitioned{Source: source, Destination: to}
		e, stop := run(node.config(t))
		defer stop()
		source.put(0, "a")
		time.Sleep(time.Minute)

		node.pauseStored.Store(true)
		node.attempts.Store(0)
		for _, cut := range []bool{true, false} {
			node.cut.Store(cut)
			_, err := e.DeliverAgain(t.Context(), "orders", 1, setaside.Which{}, false)
			if got := node.attempts.Load(); err == nil || got > 0 {
				t.Errorf("a retry sent %d batches and returned %v; the node is cut off: %t", got, err, cut)
			}
		}
	})
}

func TestRetryOfDeadLettersEndsWithTheMembership(t *testing.T) {
	for name, leave := range map[string]func(*partitioned){
		"the session expires":   func(p *partitioned) { p.cut.Store(true) },
		"the node sees a pause": func(p *partitioned) { p.pauseKnown.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				source := newMemoryCluster(t, 1)
				to := &picky{takes: func(string) *destination.Failure { return &destination.Failure{Code: "Bad"} }}
				node := &partitioned{Source: source, Destination: delayed{to}}
				e, stop := run(node.config(t))
				defer stop()
				source.put(0, "a")
				time.Sleep(time.Minute)

				to.set(func(string) *destination.Failure { return nil }, nil)
				time.AfterFunc(time.Second, func() { leave(node) })
				if _, err := e.DeliverAgain(t.Context(), "orders", 1, setaside.Which{}, false); err == nil || len(to.got) > 0 {
					t.Errorf("the retry returned %v, and %q arrived", err, to.got)
				}
			})
		})
	}
}
