package cluster

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A data group is created by its home node, which bootstraps it, reports that to the metadata, and
// opens it once the metadata has accepted the report. If the home is lost before then, the
// controller assigns another. Several nodes may therefore have bootstrapped a group, and the
// metadata names exactly one of them. A node records that it has begun before it bootstraps, so
// that it can erase a copy that lost this race; opened, that copy would elect itself.

// creatingKey records that this node has begun to create a group and does not yet know whether the
// metadata accepted its copy.
func creatingKey(group uint32) []byte { return key.Node(fmt.Sprintf("group-made-%d", group)) }

// ensureCreated creates a group if this node is its home, and erases a local copy that lost the race
// to another node. The group may be opened if it returns nil.
func (c *Cluster) ensureCreated(ctx context.Context, id uint32) error {
	if !c.meta.Bootstrapped(id) {
		if err := c.setNodeFlag(creatingKey(id)); err != nil {
			return err
		}
		if err := c.bootstrapGroup(id); err != nil {
			return err
		}
		c.faultPoint(fault.GroupBegun)
		_, err := AtLeader(ctx, c, raftlog.MetadataGroup, callReady, readyCall{id, c.NodeID()})
		if stream.CodeOf(err) == stream.CodeInvalidArgument {
			return stream.Wrap(stream.CodeUnavailable, err, "the group was reassigned to another node, and this node's metadata is not up to date yet")
		}
		if err != nil {
			return err
		}
		if err := c.waitCreated(ctx, id); err != nil {
			return err
		}
	}
	begun, err := c.hasNodeRow(creatingKey(id))
	if err != nil || !begun {
		return err
	}
	void := !c.Standalone() && c.meta.Topology().Maker(id) != c.NodeID()
	if void {
		c.log.Warn("discarding a partly created group that was reassigned to another node", "group", id, "maker", c.meta.Topology().Maker(id))
		if err := c.eraseData(id); err != nil {
			return stream.Wrap(stream.CodeInternal, err, "remove a partly created group")
		}
	}
	if err := MarkGroupCreated(c.deps.Store, id); err != nil || !void {
		return err
	}
	return stream.Errorf(stream.CodeUnavailable, "group %d was created by another node", id) // the next attempt checks whether to host it
}

// MarkGroupCreated records in a store that its copy of a group is not left over from an interrupted
// creation.
func MarkGroupCreated(store *storage.Store, group uint32) error {
	batch := store.NewBatch()
	defer batch.Close()
	batch.Delete(creatingKey(group))
	return batch.Commit(true)
}

func (c *Cluster) setNodeFlag(k []byte) error { return setFlag(c.deps.Store, k) }

func setFlag(store *storage.Store, k []byte) error {
	batch := store.NewBatch()
	defer batch.Close()
	batch.Set(k, []byte{1})
	return batch.Commit(true)
}

// waitCreated waits until this node's metadata names the node that created a group.
func (c *Cluster) waitCreated(ctx context.Context, id uint32) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	for !c.meta.Bootstrapped(id) {
		if !retry.Sleep(ctx, appliedPollInterval) {
			return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "timed out waiting for the metadata to confirm the new group")
		}
	}
	return nil
}

// readyCall reports that a node has bootstrapped a group.
type readyCall struct {
	Group uint32 `json:"Group"`
	Home  string `json:"Home"`
}

// handleGroupReady records in the metadata that a group was bootstrapped.
func (c *Cluster) handleGroupReady(ctx context.Context, req readyCall) (Empty, error) {
	_, err := c.ProposeMetadata(ctx, &metadata.GroupReady{Group: req.Group, Home: req.Home})
	c.faultPoint(fault.GroupReady)
	return Empty{}, err
}
