// Package workload has the loads that run while tests kill real nodes, each with the check of its
// service's guarantee. A load runs from its Start function until Drain is called or the test ends.
package workload

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// Workload is a running load.
type Workload interface {
	// AwaitProgress returns nil once the service has completed work that began after the call.
	AwaitProgress(context.Context) error
	// Drain stops the load, and waits until the service has processed all of it.
	Drain(context.Context) error
	// Check returns an error if the service has broken its guarantee. Call it after Drain.
	Check(context.Context) error
}

// Must calls one of a workload's methods with a timeout, and fails the test if it returns an error.
func Must(t testing.TB, timeout time.Duration, method func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	if err := method(ctx); err != nil {
		t.Fatal(err)
	}
}

// clients is a group of goroutines that end with the test at the latest.
type clients struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newClients(t testing.TB) *clients {
	c := &clients{}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	t.Cleanup(c.stop)
	return c
}

func (c *clients) run(f func(context.Context)) { c.running.Go(func() { f(c.ctx) }) }

// repeat calls step again and again, with pauses of the lengths that it returns.
func (c *clients) repeat(step func(context.Context) (pause time.Duration)) {
	c.run(func(ctx context.Context) {
		for ctx.Err() == nil {
			retry.Sleep(ctx, step(ctx))
		}
	})
}

func (c *clients) stop() {
	c.cancel()
	c.running.Wait()
}
