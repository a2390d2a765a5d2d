package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// OperationTimeout bounds every wait for a group, so that a hung disk does not block callers forever.
const OperationTimeout = 30 * time.Second

// VerifyLeader returns nil if this node leads g and has applied every acknowledged entry.
func VerifyLeader(ctx context.Context, g *raftlog.Group) error {
	ctx, cancel := context.WithTimeout(ctx, OperationTimeout)
	defer cancel()
	if err := g.ConfirmLeader(ctx); err != nil {
		return unconfirmed(g, err)
	}
	return nil
}

// unconfirmed returns the error for a read that g could not confirm.
func unconfirmed(g *raftlog.Group, err error) error {
	if leads, _ := g.Leadership(); leads && errors.Is(err, context.DeadlineExceeded) {
		return stream.Wrap(stream.CodeUnavailable, err, "the group's leader could not confirm in time that its state is current")
	}
	return stream.Wrap(stream.CodeUnavailable, err, "this node is not the group's leader")
}

// ProposeMetadata appends a command to the metadata log and returns its result. It must run on the
// metadata leader. If the state machine rejects the command, that is the error.
func (c *Cluster) ProposeMetadata(ctx context.Context, cmd metadata.Command) (any, error) {
	// An older replica halts on a command that it cannot decode, so rejecting it when it is
	// applied would be too late.
	if err := c.meta.CheckVersion(cmd); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, OperationTimeout)
	defer cancel()
	result, err := c.metaGroup().Propose(raftlog.Entry{Command: metadata.Encode(cmd, c.MetadataTimeMs())}).Wait(ctx)
	if err != nil {
		return nil, proposeError(err, "this node is not the metadata leader")
	}
	if rejected, ok := result.(*stream.Error); ok && rejected != nil {
		return nil, rejected
	}
	return result, nil
}

// ProposeError translates the error of a Raft proposal: to CodeUnavailable if nothing was stored,
// and otherwise to CodeUnknownOutcome. It returns nil for nil.
func ProposeError(err error) error {
	if err == nil {
		return nil
	}
	return proposeError(err, "this node is not the group's leader")
}

func proposeError(err error, notLeader string) error {
	rejected := errors.Is(err, raftlog.ErrNotLeader) || errors.Is(err, raftlog.ErrStopped) || errors.Is(err, raftlog.ErrQuarantined)
	if rejected && !raftlog.MayBeStored(err) { // an unknown outcome also wraps the reason why the group stopped
		return stream.Wrap(stream.CodeUnavailable, err, notLeader)
	}
	return stream.Wrap(stream.CodeUnknownOutcome, err, "the outcome is unknown; the change may still take effect")
}
