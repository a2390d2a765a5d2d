package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// ErrStopping is returned once Close has been called.
var ErrStopping = stream.Errorf(stream.CodeUnavailable, "the node is shutting down")

// NodeID returns this node's ID, which may be empty on a standalone node.
func (c *Cluster) NodeID() string { return c.cfg.Self.ID }

// Standalone reports whether this node runs without peers. That does not change while it runs.
func (c *Cluster) Standalone() bool { return c.deps.Peers == nil }

// Metadata returns this node's copy of the metadata, which may lag behind the leader's; see
// ReadBarrier.
func (c *Cluster) Metadata() *metadata.Machine { return c.meta }

// Topology returns the cluster's members and placement according to this node's metadata.
func (c *Cluster) Topology() *metadata.Topology { return c.meta.Topology() }

// MetadataLeader returns the leader of the metadata group, or "" if this node knows of none.
func (c *Cluster) MetadataLeader() string { return c.metaGroup().LeaderID() }

// LeadsMetadata reports whether this node believes that it leads the metadata group.
func (c *Cluster) LeadsMetadata() bool {
	leads, _ := c.metaGroup().Leadership()
	return leads
}

// Store returns the node's store.
func (c *Cluster) Store() *storage.Store { return c.deps.Store }

// Logger returns the node's logger, which is never nil.
func (c *Cluster) Logger() *slog.Logger { return c.log }

// Context returns a context that Close cancels.
func (c *Cluster) Context() context.Context { return c.ctx }

// Go runs f in a goroutine that Close waits for. f must return once Context is canceled.
func (c *Cluster) Go(f func()) { c.tasks.Go(f) }

// Now returns the node's wall clock.
func (c *Cluster) Now() time.Time { return c.cfg.Now() }

// NowMs returns Now in Unix milliseconds.
func (c *Cluster) NowMs() int64 { return c.cfg.Now().UnixMilli() }

// Elapsed returns the node's monotonic clock.
func (c *Cluster) Elapsed() time.Duration { return c.cfg.Elapsed() }

// MetadataTimeMs returns the time that metadata commands are stamped with. It advances even if the
// wall clock is set back.
func (c *Cluster) MetadataTimeMs() int64 { return c.clock.nowMs(c.meta.TimeMs()) }

// LeaderTimeout returns how long a call waits for its group to have a leader.
func (c *Cluster) LeaderTimeout() time.Duration { return c.cfg.LeaderTimeout }

// faultPoint lets tests crash the node after a step.
func (c *Cluster) faultPoint(at fault.Point) { c.deps.Store.Pass(at, raftlog.MetadataGroup) }

// Health returns the board on which the parts of this node report their conditions.
func (c *Cluster) Health() *health.Board { return &c.health }

// Supervisor returns what contains the failures of this node's services.
func (c *Cluster) Supervisor() *supervise.Supervisor { return &c.supervisor }
