package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/stream"
)

// Finalize raises the cluster's format version. It must run on the metadata leader. Version 0 means
// the newest that any member supports, so an upgrade that missed a node fails instead of appearing
// complete.
func (c *Cluster) Finalize(ctx context.Context, version uint32) error {
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	if c.Standalone() && version > c.cfg.Self.Supports { // the state machine checks only members, and there are none
		return stream.Errorf(stream.CodeInvalidArgument, "this binary supports only format version %d, not %d; upgrade Runnel", c.cfg.Self.Supports, version)
	}
	_, err := c.ProposeMetadata(ctx, &metadata.Finalize{Version: cmp.Or(version, slices.Max(c.supported()))})
	c.faultPoint(fault.Finalized)
	if err == nil && c.Standalone() { // it has no hostingLoop to raise the store's format
		return c.hostAll(ctx)
	}
	return err
}

// supported returns the newest format version of each member.
func (c *Cluster) supported() []uint32 {
	versions := []uint32{c.cfg.Self.Supports}
	for _, n := range c.meta.Topology().Nodes {
		if n.State != metadata.NodeRemoved {
			versions = append(versions, n.Supports)
		}
	}
	return versions
}

// UseNewestVersion starts a new cluster at the newest format that all members support, since it has
// nothing to roll back to. A cluster that starts with data, as after a restore, keeps its version.
func (c *Cluster) UseNewestVersion(ctx context.Context) error {
	if !c.meta.Unused() {
		return nil
	}
	_, err := c.ProposeMetadata(ctx, &metadata.Finalize{Version: slices.Min(c.supported())})
	return err
}

// RequireVersion returns nil once the cluster uses at least the given format version. A single
// node upgrades its format at once. In a larger cluster that would rule out a rollback that the
// operator may still want, so the error, CodeInvalidArgument, names feature and the command to run.
func (c *Cluster) RequireVersion(ctx context.Context, version uint32, feature string) error {
	if c.meta.Topology().Version >= version {
		return nil
	}
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	t := c.meta.Topology()
	switch {
	case t.Version >= version:
		return nil
	case version > c.cfg.Self.Supports:
		return stream.Errorf(stream.CodeInvalidArgument, "%s requires format version %d, but this binary supports only version %d; upgrade Runnel", feature, version, c.cfg.Self.Supports)
	case !c.Standalone() && !t.Formed:
		return stream.Errorf(stream.CodeUnavailable, "the cluster is forming: %d of %d nodes have joined", len(t.Nodes), t.Expect)
	case !c.Standalone() && !c.onlyMember(t):
		return stream.Errorf(stream.CodeInvalidArgument,
			"%s requires format version %d, but the cluster uses version %d; upgrade every node, then run `runnel cluster finalize`", feature, version, t.Version)
	}
	if err := c.Finalize(ctx, version); err != nil {
		return err
	}
	c.log.Info("upgraded the format version; older versions of Runnel can no longer open this data directory", "from", t.Version, "to", version, "for", feature)
	return nil
}

func (c *Cluster) onlyMember(t *metadata.Topology) bool {
	return !slices.ContainsFunc(t.Nodes, func(n metadata.Node) bool { return n.State != metadata.NodeRemoved && n.ID != c.NodeID() })
}
