package cluster

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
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

const (
	// announceAfter is the delay between a node's attempts to announce itself.
	announceAfter = 200 * time.Millisecond
	// rejectedAfter replaces it once the cluster has rejected the node.
	rejectedAfter = time.Second
)

var errNotAnnounced = errors.New("the metadata does not have this node's start yet")

// announce sends this node's start, addresses and supported version to the cluster, since they may have
// changed while it was down. The node is not ready before that: the cluster would still accept an older
// copy of its data directory, and clients would be sent to its old addresses.
func (c *Cluster) announce(ctx context.Context) {
	for {
		err, delay := errNotAnnounced, RetryInterval
		if c.Bootstrapped() {
			err, delay = c.announceOnce(ctx), announceAfter
		}
		if err == nil {
			c.announced.Store(true)
			return
		}
		if code := stream.CodeOf(err); code == stream.CodeInvalidArgument || code == stream.CodeAccessDenied {
			c.log.Error("the cluster rejected this node", "error", err)
			c.rejection.Store(&err)
			delay = rejectedAfter
		}
		if !retry.Sleep(ctx, delay) {
			return
		}
	}
}

// announceOnce returns nil if up-to-date metadata describes this process. A local copy that does is not
// enough, because it may predate another announcement.
func (c *Cluster) announceOnce(ctx context.Context) error {
	if c.describesSelf() {
		brief, cancel := context.WithTimeout(ctx, QueryTimeout) // fails if the others use an old address
		defer cancel()
		if c.ReadBarrier(brief) == nil && c.describesSelf() {
			return nil
		}
	}
	if _, err := c.Join(ctx, c.announcement()); err != nil {
		return err
	}
	return c.ReadBarrier(ctx)
}

// announcement returns what the metadata must say about this process. A node that runs without peer
// certificates keeps the name that it had with them, because the metadata rejects another.
func (c *Cluster) announcement() metadata.Node {
	me := c.Self()
	if known, ok := c.meta.Topology().Node(me.ID); ok && me.CertName == "" {
		me.CertName = known.CertName
	}
	return me
}

// describesSelf reports whether this node's metadata has its current start, addresses and version.
func (c *Cluster) describesSelf() bool {
	me := c.announcement()
	known, ok := c.meta.Topology().Node(me.ID)
	me.State, me.JoinedMs = known.State, known.JoinedMs
	return ok && known.State != metadata.NodeRemoved && known == me
}

// notAnnounced returns why the cluster does not know of this node's start, or nil if it does.
func (c *Cluster) notAnnounced() error {
	if c.Standalone() || c.announced.Load() {
		return nil
	}
	if err := c.rejection.Load(); err != nil {
		return fmt.Errorf("the cluster rejected this node: %w", *err)
	}
	return errNotAnnounced
}

// Self returns this node as it joins the cluster.
func (c *Cluster) Self() metadata.Node { return c.cfg.Self }
