package broker

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
)

// maxCompletionWait bounds how long a call waits for its change under Config.AwaitChanges.
const maxCompletionWait = 10 * time.Second

// awaitChange waits until the change that the metadata leader accepted for a request is complete.
// A timeout is not an error: the change continues, and the caller sees it in progress, as on AWS.
//
// The wait is on the node that the client called and reads only that node's metadata, so it needs
// nothing of the leader's program version and survives a change of leader.
func (b *Broker) awaitChange(ctx context.Context, request any) {
	if !b.cfg.AwaitChanges || b.cfg.LifecycleDelay > 0 {
		return
	}
	pending := b.pendingChange(request)
	if pending == nil {
		return
	}
	limit := maxCompletionWait
	if deadline, ok := ctx.Deadline(); ok {
		// The response must reach the caller in time, or it would retry a change that was made.
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()
	// Until this node has applied the change, its metadata would show nothing pending.
	for b.freshen(ctx) != nil && ctx.Err() == nil {
		rest(ctx, backoffLeast)
	}
	for changed := pending(); changed != nil; changed = pending() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// pendingChange returns a function that watches what a request changes, or nil if the request is
// complete once it is committed, as those for tags and consumers are. The function returns nil
// when the change is complete, and otherwise a channel that is closed when it is worth asking again.
func (b *Broker) pendingChange(request any) func() <-chan struct{} {
	switch c := request.(type) {
	case StreamSpec:
		return b.pendingStream(c.Name)
	case deleteCall:
		return b.pendingStream(c.Name)
	case splitCall:
		return b.pendingStream(c.Name)
	case mergeCall:
		return b.pendingStream(c.Name)
	case scaleCall:
		return b.pendingStream(c.Name)
	case retainCall:
		return b.pendingStream(c.Name)
	case *metadata.SetMode:
		return b.pendingStream(c.Name)
	case *metadata.SetMaxRecordSize:
		return b.pendingStream(c.Name)
	case *metadata.SetWarmThroughput:
		return b.pendingStream(c.Name)
	case *metadata.SetMonitoring:
		return b.pendingStream(c.Name)
	case *metadata.SetEncryption:
		return b.pendingStream(c.Name)
	case *metadata.CreateDelivery:
		return b.pendingDelivery(c.Delivery.Name)
	case *metadata.MoveDelivery:
		return b.pendingDelivery(c.Name)
	}
	return nil
}

func (b *Broker) pendingStream(name string) func() <-chan struct{} {
	return func() <-chan struct{} {
		if s, ok := b.meta.Stream(name); ok && s.Status != metadata.Active {
			return s.Superseded()
		}
		return nil
	}
}

func (b *Broker) pendingDelivery(name string) func() <-chan struct{} {
	return func() <-chan struct{} {
		all := b.meta.Deliveries()
		if d, ok := all.Find(name); ok && d.Status != metadata.DeliveryActive {
			return all.Superseded()
		}
		return nil
	}
}
