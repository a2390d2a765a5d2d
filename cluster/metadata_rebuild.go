package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// rebuildingKey records that the metadata replica was erased and has not caught up since. Its state
// then runs through the cluster's past, so no data group may be created or opened by it.
var rebuildingKey = key.Node("metadata-rebuilding")

// MarkMetadataRebuilding makes the node of a store open no data group until its metadata has caught up.
func MarkMetadataRebuilding(store *storage.Store) error { return setFlag(store, rebuildingKey) }

// rebuildMetadata replaces a replica that was opened in quarantine with an empty one.
func (c *Cluster) rebuildMetadata(ctx context.Context, reason error) error {
	if r := c.metaGroup().Rollback(); r.Diverged {
		return fmt.Errorf("%w; the replica is not rebuilt, because %s; copy the data directory, then replace this node", reason, r.Reason)
	}
	if err := c.metaGroup().Close(ctx); err != nil {
		return err
	}
	if err := c.deps.ReleaseMetadata(ctx); err != nil {
		return fmt.Errorf("%w; %w", reason, err)
	}
	c.log.Warn("rebuilding the corrupt metadata replica from the other nodes")
	c.rebuilding.Store(true)
	if err := c.setNodeFlag(rebuildingKey); err != nil {
		return err
	}
	if err := c.deps.Host.Erase(raftlog.MetadataGroup, c.meta); err != nil {
		return err
	}
	return c.openMetadataReplica()
}

// finishRebuild returns nil once the metadata replica has caught up, and the group can lose a node again.
func (c *Cluster) finishRebuild(ctx context.Context) error {
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	members := c.metaGroup().Members() // a cluster of two has only one voter
	if len(members) != 2 && voters(members) < 3 && !slices.Contains(members, raftlog.Member{Node: c.NodeID(), Voter: true}) {
		return errors.New("the rebuilt metadata replica is not a voter yet")
	}
	batch := c.deps.Store.NewBatch()
	defer batch.Close()
	batch.Set(bootstrappedKey, []byte{1})
	batch.Delete(rebuildingKey)
	err := batch.Commit(true) // which also makes the state durable
	c.rebuilding.Store(err != nil)
	return err
}
