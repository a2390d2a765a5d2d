package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/host/leaderwait"
)

// waited returns how long a Retry keeps trying.
func waited(ctx context.Context, c *Cluster) time.Duration {
	begun, retry := time.Now(), c.NewRetry(ctx)
	defer retry.Stop()
	for retry.Wait() {
	}
	return time.Since(begun).Truncate(time.Second)
}

func TestElectionWaitersAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bystander(t, answers{})
		c.electionWaiters.Store(maxElectionWaiters - 1)
		first := make(chan time.Duration)
		go func() { first <- waited(t.Context(), c) }()
		time.Sleep(time.Second)
		if got := waited(t.Context(), c); got != transferWait {
			t.Errorf("one call too many waited for %v", got)
		}
		if got := <-first; got != defaultLeaderTimeout {
			t.Errorf("the last call within the bound waited for %v", got)
		}
		if got := waited(t.Context(), c); got != defaultLeaderTimeout {
			t.Errorf("a call after these waited for %v", got)
		}
	})
}

func TestStoppingNodeAwaitsNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bystander(t, answers{})
		c.steppedDown.Store(new(time.Now()))
		if got := waited(t.Context(), c); got != transferWait {
			t.Errorf("waited for %v", got)
		}
	})
}

func TestBriefCallAwaitsNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := waited(leaderwait.Brief(t.Context()), bystander(t, answers{})); got != transferWait {
			t.Errorf("waited for %v", got)
		}
	})
}

// A call that is nested in another's attempt can begin at any distance from the deadline.
func TestRetryEndsBeforeTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bystander(t, answers{})
		for _, timeout := range []time.Duration{100 * time.Millisecond, 1800 * time.Millisecond, 2100 * time.Millisecond, 5 * time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			begun := time.Now()
			waited(ctx, c)
			if took := time.Since(begun); ctx.Err() != nil || took < timeout*3/4 {
				t.Errorf("with a timeout of %v, waited for %v: %v", timeout, took, ctx.Err())
			}
			cancel()
		}
	})
}
