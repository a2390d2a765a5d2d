package ingest

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

// forwardError returns the error of a forwarded send, or else that of its first record.
func (g *groupSend) forwardError() error {
	if g.err != nil || len(g.answers) == 0 {
		return g.err
	}
	return g.answers[0].Err
}

// pause waits before the records in p.again are sent again, and reports whether to send them.
func (p *put) pause(ctx context.Context, retry cluster.Retry) bool {
	at := slices.IndexFunc(p.batches, func(b shardBatch) bool { return slices.Contains(b.which, p.again[0]) })
	wait, err := memory.BeginWait(ctx, p.batches[at].groupID, "")
	if err != nil {
		return false
	}
	defer wait.End(cluster.ErrNoLeader)
	return retry.WaitIf(p.mayAwaitElection)
}

// noLeader returns the error of a put whose group has no known leader. Missing routes are the likely cause.
func (p *put) noLeader() error {
	routes := p.svc.cluster.Links().View().MissingRoutes(p.svc.cluster.NodeID())
	if routes == "" || p.local {
		return cluster.ErrNoLeader
	}
	return stream.Errorf(stream.CodeUnavailable, "%s; %s", cluster.ErrNoLeader.Message, routes)
}

// explainForward names the leader and the cause in the error of a put that failed on its way there.
// Callers see only an error's Message, and the client that forwards puts keeps the cause out of that.
func explainForward(node string, err error) error {
	outer, ok := errors.AsType[*stream.Error](err)
	if !ok || outer.Err == nil || outer.Code != stream.CodeUnavailable && outer.Code != stream.CodeUnknownOutcome {
		return err // the leader's own answer has no cause attached
	}
	message := "forwarding to the leader, node " + node + ", failed: " + outer.Message
	if cause, ok := errors.AsType[*stream.Error](outer.Err); ok {
		message += ": " + cause.Message
	}
	return stream.Wrap(outer.Code, outer.Err, message)
}
