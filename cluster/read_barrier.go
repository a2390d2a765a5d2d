package cluster

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// ErrStaleMetadata is why this node can not say that there is no such thing.
var ErrStaleMetadata = stream.Errorf(stream.CodeUnavailable, "this node cannot check right now whether the stream or shard exists")

// ReadBarrier returns when this node knows the metadata as its leader knew it at the
// time of the call. If it fails, what is not known may be there nevertheless.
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

// appliedPollInterval is how often is looked whether the metadata has come.
const appliedPollInterval = 5 * time.Millisecond

// ReadIndex is the index of the metadata's log up to which everything is known here.
func (c *Cluster) ReadIndex(ctx context.Context) (uint64, error) {
	if err := VerifyLeader(ctx, c.metaGroup()); err != nil {
		return 0, err
	}
	return c.metaGroup().Applied(), nil
}

// WaitApplied returns when this node has applied the metadata up to an index.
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
