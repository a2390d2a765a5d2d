// Package streamcopy is the broker's side of mirrors: it creates, fills and promotes copies of streams, and
// stops the writes at a source. mirror.Streams documents its methods.
package streamcopy

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/internal/capping"
	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/internal/encryption"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardview"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Deps are the parts of the broker that a Service uses.
type Deps struct {
	Groups  *shardgroup.Service
	Control *control.Service
	Keys    *encryption.Service
	Caps    *capping.Service
	Views   *shardview.Service
	// CheckDisks fails if a replica of a group has only the space left that is kept for live streams.
	CheckDisks func(ctx context.Context, group uint32) error
}

// Service is safe for concurrent use.
type Service struct {
	deps    Deps
	cluster *cluster.Cluster
	meta    *metadata.Machine
	queued  sync.Map // by group, a *semaphore.Weighted of the copied bytes in its write batcher
}

var (
	callCreate   = cluster.Call[mirror.Create, stream.StreamID]{Name: "copy.create", Idempotent: true}
	callAppend   = cluster.Call[appendCall, cluster.Empty]{Name: "copy.append", Idempotent: true}
	callReshard  = cluster.Call[reshardCall, cluster.Empty]{Name: "copy.reshard", Idempotent: true}
	callProgress = cluster.Call[progressCall, []mirror.Progress]{Name: "copy.progress", Idempotent: true}
	callRole     = cluster.Call[roleCall, cluster.Empty]{Name: "copy.role", Idempotent: true}
)

// New returns a Service and registers its peer calls.
func New(deps Deps) *Service {
	c := deps.Groups.Cluster()
	svc := &Service{deps: deps, cluster: c, meta: c.Metadata()}
	cluster.Handle(c, callCreate, svc.handleCreate)
	cluster.Handle(c, callAppend, svc.handleAppend)
	cluster.Handle(c, callReshard, svc.handleReshard)
	cluster.Handle(c, callProgress, svc.handleProgress)
	cluster.Handle(c, callRole, svc.handleRole)
	cluster.Handle(c, callRejoin, svc.handleRejoin)
	cluster.Handle(c, callPrefix, svc.handlePrefix)
	return svc
}

// current returns the latest state of a stream.
func (svc *Service) current(ctx context.Context, id stream.StreamID) (*metadata.Stream, error) {
	if err := svc.cluster.ReadBarrier(ctx); err != nil {
		return nil, err
	}
	s, ok := svc.meta.StreamByID(id)
	if !ok || s.Status == metadata.Deleting {
		return nil, stream.Errorf(stream.CodeNotFound, "the stream has been deleted")
	}
	return s, nil
}

// settled waits for the end of a stream's operation, and returns its state then.
func (svc *Service) settled(ctx context.Context, id stream.StreamID) (*metadata.Stream, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	for {
		s, err := svc.current(ctx, id)
		if err != nil || s.Op == nil {
			return s, err
		}
		if svc.deps.Control.Await(ctx, id, func(s *metadata.Stream) bool { return s.Op == nil }) != nil {
			return nil, stream.Errorf(stream.CodeUnavailable, "stream %s is still being changed", s.Name)
		}
	}
}

// retryable makes the error of a proposal ask for a retry if the stream's state was only in the way.
func retryable(err error) error {
	if code := stream.CodeOf(err); err != nil && (code == stream.CodeInUse || code == stream.CodeUnknownOutcome) {
		return stream.Errorf(stream.CodeUnavailable, "%v", err)
	}
	return err
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// checkClock rejects a time of the source that would advance a group's clock. The error passes with time.
func checkClock(sourceMs, nowMs int64) error {
	if sourceMs > nowMs+mirror.MaxAheadMs {
		return stream.Errorf(stream.CodeOverloaded, "the source's clock is at least %d s ahead of this cluster's; synchronize the clocks", (sourceMs-nowMs)/1000)
	}
	return nil
}
