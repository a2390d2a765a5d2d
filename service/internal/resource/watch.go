package resource

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

const (
	// pollInterval is how often a watcher looks for changes whose announcement it has missed.
	pollInterval = 2 * time.Second
	// unusedInterval replaces it while the collection is empty or cannot be decoded.
	unusedInterval = 15 * time.Second
	// retryInterval replaces it after an error of the kind that an election causes.
	retryInterval = 250 * time.Millisecond
	// settlePause lets a burst of changes cause one reload or announcement.
	settlePause = 10 * time.Millisecond
)

// Snapshot is the resources of all realms in the order of their keys, decoded from their main rows. It is
// shared, so neither it nor the resources may be modified.
type Snapshot[T any] struct {
	All   []*T
	Bytes int // of the main rows

	revision uint64 // of the marker row; the resources are at least as recent
}

// feed lets nodes follow a collection. Every write changes a marker row, so one small read shows
// whether a snapshot is current. The writer also calls the other nodes, which only makes them look sooner.
type feed struct {
	broker      *broker.Broker
	call        broker.ServiceCall[cluster.Empty, cluster.Empty]
	marker      []byte
	emptyMarker bool

	changed    atomic.Pointer[chan struct{}]
	announcing atomic.Bool
}

func (t *table) newFeed(changesCall, changesKey string, emptyMarker bool) *feed {
	call := cmp.Or(changesCall, string(t.partition)+"/"+t.kind+".changed")
	f := &feed{
		broker: t.env.Broker, call: broker.ServiceCall[cluster.Empty, cluster.Empty](call),
		marker: []byte(cmp.Or(changesKey, t.kind+"-changes")), emptyMarker: emptyMarker,
	}
	f.changed.Store(new(make(chan struct{})))
	f.call.Handle(f.broker, func(context.Context, cluster.Empty) (cluster.Empty, error) {
		f.notify()
		return cluster.Empty{}, nil
	})
	return f
}

func (f *feed) notify() { close(*f.changed.Swap(new(make(chan struct{})))) }

// mark and announce do nothing if f is nil.
func (f *feed) mark(txn *kv.Txn) {
	if f != nil && f.emptyMarker {
		txn.Put = append(txn.Put, kv.Put{Key: f.marker})
	} else if f != nil {
		txn.Add = append(txn.Add, kv.Add{Key: f.marker, Delta: 1})
	}
}

func (f *feed) announce(ctx context.Context) {
	if f == nil {
		return
	}
	f.notify()
	c := f.broker.Cluster()
	if c.Standalone() || f.announcing.Swap(true) {
		return
	}
	ctx = supervise.Detach(ctx) // the calls outlive the request
	c.Go(supervise.Func(ctx, func() {
		retry.Sleep(c.Context(), settlePause)
		f.announcing.Store(false)
		for _, node := range fanout.Peers(c) {
			c.Go(supervise.Func(ctx, func() {
				ctx, cancel := context.WithTimeout(c.Context(), cluster.QueryTimeout)
				defer cancel()
				_, _ = f.call.At(ctx, f.broker, node, cluster.Empty{}) // the node also polls
			}))
		}
	}))
}

func (c *collection[T]) Changed() <-chan struct{} { return *c.feed.changed.Load() }

func (c *collection[T]) Cached() *Snapshot[T] { return c.cached.Load() }

func (c *collection[T]) Snapshot(ctx context.Context) (*Snapshot[T], error) {
	marker, err := c.env.KV.Get(ctx, c.def.Partition, c.feed.marker)
	if err != nil {
		return nil, err
	}
	if c.txn != nil {
		c.txn.If = append(c.txn.If, kv.Condition{Key: marker.Key, Revision: marker.Revision})
	}
	if s := c.Cached(); s.revision == marker.Revision {
		return s, nil
	}
	s := &Snapshot[T]{revision: marker.Revision}
	if s.All, s.Bytes, err = c.main().all(ctx, []byte(c.def.Kind+"/")); err != nil {
		return nil, err
	}
	c.cached.Store(s)
	return s, nil
}

func (c *collection[T]) Watch(ctx context.Context, changed func(all []*T)) {
	var seen uint64
	for announced := false; ctx.Err() == nil; retry.Sleep(ctx, settlePause) {
		wake, pause := c.Changed(), pollInterval
		if announced || c.env.KV.InUse() { // polling an unused store would need the metadata leader
			s, err := c.Snapshot(ctx)
			switch {
			case err == nil && s.revision != seen:
				seen = s.revision
				changed(s.All)
			case stream.CodeOf(err).Retryable() || errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil:
				pause = retryInterval
			case err != nil:
				c.env.Logger.Warn("cannot load resources", "partition", c.def.Partition, "error", err)
				pause = unusedInterval
			}
			if err == nil && len(s.All) == 0 {
				pause = unusedInterval
			}
		}
		select {
		case <-wake:
			announced = true
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}
