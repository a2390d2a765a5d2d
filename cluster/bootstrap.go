package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// openGroups opens the metadata group, bootstraps the cluster if configured to, and opens the data
// groups assigned to this node.
func (c *Cluster) openGroups(ctx context.Context) error {
	if err := c.openMetadata(ctx); err != nil {
		return fmt.Errorf("open metadata group: %w", err)
	}
	if err := c.unfit(c.meta.Topology()); err != nil || c.rebuilding.Load() {
		return err
	}
	if c.Standalone() || c.cfg.Bootstrap {
		if err := c.bootstrapCluster(ctx); err != nil {
			return fmt.Errorf("bootstrap cluster: %w", err)
		}
	}
	err := c.hostAll(ctx)
	if code := stream.CodeOf(err); !c.Standalone() && (code == stream.CodeUnavailable || code == stream.CodeUnknownOutcome) {
		// Creating a group needs the metadata leader, which may be unavailable at startup. hostingLoop
		// retries.
		c.log.Warn("some groups could not be opened yet", "error", err)
		return nil
	}
	return err
}

// bootstrappedKey records that the metadata group was bootstrapped on this store. If its log is later
// found empty, it was lost and must not be bootstrapped again.
var bootstrappedKey = key.Node("metadata-bootstrapped")

// MarkBootstrapped records in a new node's store that its groups were seeded, so that the node does
// not bootstrap them.
func MarkBootstrapped(store *storage.Store) error { return setFlag(store, bootstrappedKey) }

// errMetadataLost prevents a node whose metadata log has disappeared from starting.
var errMetadataLost = stream.Wrap(stream.CodeCorrupt, storage.ErrCorrupt, "this node's metadata log is missing, although the node had one before")

func (c *Cluster) openMetadata(ctx context.Context) error {
	known, err := c.hasNodeRow(bootstrappedKey)
	if err != nil {
		return err
	}
	rebuilding, err := c.hasNodeRow(rebuildingKey)
	if err != nil {
		return err
	}
	c.rebuilding.Store(rebuilding)
	_, incomplete := snapshot.LoadInstalled(c.deps.Store, raftlog.MetadataGroup)
	founder := c.Standalone() || c.cfg.Bootstrap && !rebuilding && incomplete == nil
	if !known && founder {
		if err := c.bootstrapGroup(raftlog.MetadataGroup); err != nil {
			return err
		}
		c.faultPoint(fault.Bootstrapped)
		if err := MarkBootstrapped(c.deps.Store); err != nil {
			return err
		}
		c.faultPoint(fault.BootstrapChecked)
	}
	if err := c.openMetadataReplica(); err != nil {
		return err
	}
	if reason := c.metaGroup().Status().Quarantined; reason != nil && !c.Standalone() && c.deps.ReleaseMetadata != nil {
		return c.rebuildMetadata(ctx, reason)
	}
	if st := c.metaGroup().Status(); founder && st.Last == 0 && st.Applied == 0 {
		return errMetadataLost
	}
	if c.Standalone() {
		return c.metaGroup().Ready(ctx)
	}
	return nil
}

// bootstrapGroup is idempotent, so it can be repeated after a crash.
func (c *Cluster) bootstrapGroup(id uint32) error {
	if err := c.deps.Host.Bootstrap(id); err != nil && !errors.Is(err, raftlog.ErrBootstrapped) {
		return err
	}
	return nil
}

func (c *Cluster) hasNodeRow(k []byte) (bool, error) {
	v, err := c.nodeRow(k)
	return v != nil, err
}

// nodeRow returns a node-local row, or nil if it does not exist.
func (c *Cluster) nodeRow(k []byte) ([]byte, error) {
	v, closer, err := c.deps.Store.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return bytes.Clone(v), closer.Close()
}

// bootstrapCluster writes the first entries of a new cluster. No node may join before the last of
// them, so this node stays the leader. After a crash it resumes where it stopped.
func (c *Cluster) bootstrapCluster(ctx context.Context) error {
	if err := c.leadsOrFollows(ctx); err != nil || c.Bootstrapped() {
		return err
	}
	if c.cfg.Expect == ExpectUnknown {
		return stream.Errorf(stream.CodeInvalidArgument, "this node did not finish bootstrapping a cluster; restart it with the same --bootstrap-expect as before")
	}
	if c.meta.Founded() == 0 {
		cmd := &metadata.Init{Groups: uint32(c.cfg.DataGroups), Cluster: c.cfg.ClusterID}
		rand.Read(cmd.Key[:])
		if cmd.Cluster == [16]byte{} {
			rand.Read(cmd.Cluster[:])
		}
		if _, err := c.ProposeMetadata(ctx, cmd); err != nil {
			return err
		}
		if c.Standalone() {
			return c.UseNewestVersion(ctx)
		}
		c.faultPoint(fault.FoundingBegun)
	}
	if _, err := c.ProposeMetadata(ctx, &metadata.Join{Node: c.Self()}); err != nil {
		return err
	}
	c.faultPoint(fault.FoundingJoined)
	for id := uint32(1); id <= c.meta.Founded(); id++ {
		if len(c.meta.Topology().Replicas(id)) > 0 {
			continue
		}
		if _, err := c.ProposeMetadata(ctx, &metadata.Place{Group: id, Nodes: []string{c.NodeID()}}); err != nil {
			return err
		}
		c.faultPoint(fault.FoundingPlaced)
	}
	_, err := c.ProposeMetadata(ctx, &metadata.SetUp{
		Replication: uint32(c.cfg.Replication), Expect: uint32(c.cfg.Expect), PerNode: uint32(c.cfg.DataGroups / c.cfg.Expect), ReplaceAfterMs: c.cfg.ReplaceAfter.Milliseconds(),
	})
	c.faultPoint(fault.FoundingFinished)
	return err
}

// leadsOrFollows waits until the cluster is bootstrapped or this node leads it. After a power cut the
// bootstrapping node may have forgotten that it finished; it then learns that from the current leader.
func (c *Cluster) leadsOrFollows(ctx context.Context) error {
	for !c.Bootstrapped() {
		err := c.metaGroup().Ready(ctx)
		if err == nil || !errors.Is(err, raftlog.ErrNotLeader) || c.Standalone() {
			return err
		}
		if !retry.Sleep(ctx, RetryInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// Bootstrapped reports whether the cluster has been bootstrapped, according to this node's metadata.
func (c *Cluster) Bootstrapped() bool {
	return c.meta.Founded() > 0 && (c.Standalone() || c.meta.Topology().Replication > 0)
}
