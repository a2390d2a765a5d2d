package delivery

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/stream"
)

// delayed is a destination that takes ten seconds for a batch.
type delayed struct{ destination.Destination }

func (d delayed) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	if err := sleep(ctx, 10*time.Second); err != nil {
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
