package ingest

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

// forwardError returns the error of a forwarded call. If the call itself succeeded, it returns the error of
// the first record, if any.
func (g *groupSend) forwardError() error {
	if g.err != nil || len(g.answers) == 0 {
		return g.err
	}
	return g.answers[0].Err
}

// pause waits before the records in p.again are retried, and reports whether to retry them. The delay counts
// as waiting for an election, so pause returns false at once if too many calls already wait for that group.
func (p *put) pause(ctx context.Context, retry cluster.Retry) bool {
	i := slices.IndexFunc(p.batches, func(b shardBatch) bool { return slices.Contains(b.which, p.again[0]) })
	wait, err := memory.BeginWait(ctx, p.batches[i].groupID, "")
	if err != nil {
		return false
	}
	defer wait.End(cluster.ErrNoLeader)
	return retry.WaitIf(p.mayAwaitElection)
}

// noLeader returns the error for a put whose group has no known leader. If routes to or from this node are
// missing, the error lists them, because they are the likely cause.
func (p *put) noLeader() error {
	routes := p.svc.cluster.Links().View().MissingRoutes(p.svc.cluster.NodeID())
	if routes == "" || p.local {
		return cluster.ErrNoLeader
	}
	return stream.Errorf(stream.CodeUnavailable, "%s; %s", cluster.ErrNoLeader.Message, routes)
}

// explainForward adds the leader's node ID and the underlying cause to the error of a put that could not be
// forwarded. API callers see only an error's Message, and the forwarding client omits the cause from it.
func explainForward(node string, err error) error {
	outer, ok := errors.AsType[*stream.Error](err)
	if !ok || outer.Err == nil || outer.Code != stream.CodeUnavailable && outer.Code != stream.CodeUnknownOutcome {
		return err // not a forwarding failure: errors returned by the leader wrap no cause
	}
	message := "forwarding to the leader, node " + node + ", failed: " + outer.Message
	if cause, ok := errors.AsType[*stream.Error](outer.Err); ok {
		message += ": " + cause.Message
	}
	return stream.Wrap(outer.Code, outer.Err, message)
}

// asLeader returns err, which rejects a put for lack of space, only if this node leads the group. A follower's
// space says nothing about the leader's, and a caller looks for the leader again only after CodeUnavailable.
func (svc *Service) asLeader(group *shardgroup.Group, err error) error {
	if leads, _ := group.Raft.Leadership(); leads || svc.cluster.Standalone() {
		return err
	}
	return cluster.ErrNoLeader
}
