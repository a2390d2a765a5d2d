package control

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// MaxCompletionWait bounds how long a call waits for its change under Config.AwaitChanges.
const MaxCompletionWait = 10 * time.Second

// catchUpTimeout is how long a node that does not respond delays a change of a stream's settings.
const catchUpTimeout = 2 * time.Second

// awaitChange waits until the change that the metadata leader accepted for a request is complete.
// A timeout is not an error: the change continues, and the caller sees it in progress, as on AWS.
//
// The wait is on the node that the client called and watches that node's metadata, so it needs
// nothing of the leader's program version and survives a change of leader.
func (svc *Service) awaitChange(ctx context.Context, request any) {
	if !svc.cfg.AwaitChanges || svc.cfg.LifecycleDelay > 0 {
		return
	}
	pending, everywhere := svc.pendingChange(request), affectsPuts(request)
	if pending == nil && !everywhere {
		return
	}
	limit := MaxCompletionWait
	if deadline, ok := ctx.Deadline(); ok {
		// The response must reach the caller in time, or it would retry a change that was made.
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer context.AfterFunc(svc.cluster.Context(), cancel)()
	if everywhere {
		svc.awaitNodes(ctx)
	}
	if pending == nil {
		return
	}
	// Until this node has applied the change, its metadata would show nothing pending.
	for svc.cluster.ReadBarrier(ctx) != nil && ctx.Err() == nil {
		retry.Sleep(ctx, minBackoff)
	}
	for changed := pending(); changed != nil; changed = pending() {
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// affectsPuts reports whether a request changes a setting that each node applies to puts from its own metadata.
func affectsPuts(request any) bool {
	switch request.(type) {
	case *metadata.SetEncryption, *metadata.SetMaxRecordSize, *metadata.SetDistribution, *metadata.SetMode, *metadata.SetCompression:
		return true
	}
	return false
}

// awaitNodes waits until every node has applied the committed metadata. A node that is down, cut off or of an
// older release catches up by itself, so its error is ignored. The data groups reject its unencrypted records meanwhile.
func (svc *Service) awaitNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, n := range svc.meta.Topology().Nodes {
		if n.State != metadata.NodeRemoved {
			calls.Go(func() { _, _ = cluster.AtNode(ctx, svc.cluster, n.ID, callCatchUp, cluster.Empty{}) })
		}
	}
	calls.Wait()
}

func (svc *Service) handleCatchUp(ctx context.Context, none cluster.Empty) (cluster.Empty, error) {
	return none, svc.cluster.ReadBarrier(ctx)
}

// pendingChange returns a function that watches what a request changes, or nil if the request is
// complete once it is committed, as those for tags and consumers are. The function returns nil
// when the change is complete, and otherwise a channel that is closed when it is worth asking again.
func (svc *Service) pendingChange(request any) func() <-chan struct{} {
	switch c := request.(type) {
	case StreamSpec:
		return svc.pendingStream(c.Name)
	case deleteCall:
		return svc.pendingStream(c.Name)
	case splitCall:
		return svc.pendingStream(c.Name)
	case mergeCall:
		return svc.pendingStream(c.Name)
	case scaleCall:
		return svc.pendingStream(c.Name)
	case retainCall:
		return svc.pendingStream(c.Name)
	case *metadata.CreateDelivery:
		return svc.pendingDelivery(c.Delivery.Name)
	case *metadata.MoveDelivery:
		return svc.pendingDelivery(c.Name)
	case metadata.Setting:
		if a, err := metadata.AdmissionOf(c); err == nil && a.UpdatesStream {
			return svc.pendingStream(a.Subject)
		}
	}
	return nil
}

func (svc *Service) pendingStream(name string) func() <-chan struct{} {
	return func() <-chan struct{} {
		if s, ok := svc.meta.Stream(name); ok && s.Status != metadata.Active {
			return s.Superseded()
		}
		return nil
	}
}

func (svc *Service) pendingDelivery(name string) func() <-chan struct{} {
	return func() <-chan struct{} {
		all := svc.meta.Deliveries()
		if d, ok := all.Find(name); ok && d.Status != metadata.DeliveryActive {
			return all.Superseded()
		}
		return nil
	}
}
