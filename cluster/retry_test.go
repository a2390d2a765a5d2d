package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// waited returns how long a Retry keeps trying.
func waited(t *testing.T, c *Cluster) time.Duration {
	begun, retry := time.Now(), c.NewRetry(t.Context())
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
		go func() { first <- waited(t, c) }()
		time.Sleep(time.Second)
		if got := waited(t, c); got != transferWait {
			t.Errorf("one call too many waited for %v", got)
		}
		if got := <-first; got != defaultLeaderTimeout {
			t.Errorf("the last call within the bound waited for %v", got)
		}
		if got := waited(t, c); got != defaultLeaderTimeout {
			t.Errorf("a call after these waited for %v", got)
		}
	})
}

func TestStoppingNodeAwaitsNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bystander(t, answers{})
		c.steppedDown.Store(new(time.Now()))
		if got := waited(t, c); got != transferWait {
			t.Errorf("waited for %v", got)
		}
	})
}
