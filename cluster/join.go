package cluster

import (
	"context"
	"encoding/hex"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// JoinAnswer is the response to a node that joins.
type JoinAnswer struct {
	Cluster string          `json:"Cluster"` // hex
	Nodes   []metadata.Node `json:"Nodes"`
}

// Join adds a node to the cluster, or updates the addresses of a member.
func (c *Cluster) Join(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	return AtLeader(ctx, c, raftlog.MetadataGroup, callJoin, n)
}

func (c *Cluster) handleJoin(ctx context.Context, n metadata.Node) (JoinAnswer, error) {
	if !c.Bootstrapped() {
		return JoinAnswer{}, stream.Errorf(stream.CodeUnavailable, "the cluster is bootstrapping")
	}
	if _, err := c.ProposeMetadata(ctx, &metadata.Join{Node: n}); err != nil {
		return JoinAnswer{}, err
	}
	c.faultPoint(fault.NodeJoined)
	id := c.meta.Cluster()
	return JoinAnswer{Cluster: hex.EncodeToString(id[:]), Nodes: c.meta.Topology().Nodes}, nil
}

// announceAfter is the delay between a node's attempts to announce itself.
const announceAfter = time.Second

// announce sends this node's addresses and supported version to the cluster, since they may have
// changed while it was down. It skips that only if up-to-date metadata has them, because the local
// copy may predate the last announcement.
func (c *Cluster) announce(ctx context.Context) {
	for ctx.Err() == nil {
		if c.Bootstrapped() {
			brief, cancel := context.WithTimeout(ctx, QueryTimeout)
			fresh := c.ReadBarrier(brief) == nil // fails if the others use an old address
			cancel()
			me := c.Self()
			if known, ok := c.meta.Topology().Node(me.ID); ok && known.State != metadata.NodeRemoved {
				me.State, me.JoinedMs = known.State, known.JoinedMs
				if fresh && known == me {
					return
				}
			}
			if _, err := c.Join(ctx, c.Self()); err == nil {
				return
			} else if code := stream.CodeOf(err); code == stream.CodeInvalidArgument || code == stream.CodeAccessDenied {
				c.log.Error("the cluster rejected this node", "error", err)
			}
		}
		select {
		case <-time.After(announceAfter):
		case <-ctx.Done():
		}
	}
}

// Self returns this node as it joins the cluster.
func (c *Cluster) Self() metadata.Node { return c.cfg.Self }
