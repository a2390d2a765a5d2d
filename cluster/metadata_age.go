package cluster

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

const (
	// refreshInterval is how often a node makes sure that it knows the metadata as their leader does.
	refreshInterval = 10 * time.Second
	// refreshRetry is how soon it tries again.
	refreshRetry = time.Second
)

// metadataAge is since when a node may have missed changes of the metadata. That it hears the
// leader says nothing: its replica may stand still, or lag behind. The zero value has never
// known anything.
type metadataAge struct {
	confirmedAt atomic.Int64 // of what time on the node's own clock, and one: 0 is never
}

// confirm notes that everything is known that the leader knew at a time.
func (k *metadataAge) confirm(at time.Duration) {
	for {
		was := k.confirmedAt.Load()
		if int64(at)+1 <= was || k.confirmedAt.CompareAndSwap(was, int64(at)+1) {
			return
		}
	}
}

func (k *metadataAge) age(now time.Duration) time.Duration {
	as := k.confirmedAt.Load()
	if as == 0 {
		return math.MaxInt64
	}
	return now - time.Duration(as-1)
}

// refreshLoop asks for what is new until ctx ends. freshen notes what it has learnt.
func refreshLoop(ctx context.Context, freshen func(context.Context) error) {
	for {
		next := refreshInterval
		if freshen(ctx) != nil {
			next = refreshRetry
		}
		select {
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
	}
}

// MetadataAge is how old what this node knows of the metadata may be.
func (c *Cluster) MetadataAge() time.Duration {
	if c.Standalone() {
		return 0
	}
	return c.metaAge.age(c.cfg.Elapsed())
}
