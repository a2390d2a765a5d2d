package cluster

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// ErrStaleMetadata means that this node could not confirm that its metadata is up to date, so it
// cannot say that something does not exist.
var ErrStaleMetadata = stream.Errorf(stream.CodeUnavailable, "this node cannot check right now whether the stream or shard exists")

// ReadBarrier waits until this node has applied all metadata that was committed before the call. If it
// fails, something missing from the local metadata may still exist.
func (c *Cluster) ReadBarrier(ctx context.Context) error {
	if c.Standalone() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	asked := c.cfg.Elapsed()
	index, err := AtLeader(ctx, c, raftlog.MetadataGroup, callIndex, Empty{})
	if err != nil {
		return ErrStaleMetadata
	}
	if err := c.WaitApplied(ctx, index); err != nil {
		return err
	}
	c.metaAge.confirm(asked)
	return nil
}

// appliedPollInterval is how often a wait for the metadata checks the applied index.
const appliedPollInterval = 5 * time.Millisecond

// ReadIndex verifies that this node leads the metadata group and returns its applied index.
func (c *Cluster) ReadIndex(ctx context.Context) (uint64, error) {
	if err := VerifyLeader(ctx, c.metaGroup()); err != nil {
		return 0, err
	}
	return c.metaGroup().Applied(), nil
}

// WaitApplied waits up to QueryTimeout for this node to apply the metadata up to index.
func (c *Cluster) WaitApplied(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	for c.metaGroup().Applied() < index {
		select {
		case <-time.After(appliedPollInterval):
		case <-ctx.Done():
			return ErrStaleMetadata
		}
	}
	return nil
}
