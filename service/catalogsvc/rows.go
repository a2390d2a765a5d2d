package catalogsvc

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	backupPoll = 100 * time.Millisecond
	// backupTimeout keeps a backup that was killed during its freeze from holding up delivery.
	backupTimeout = 30 * time.Second
	// clockSkew is how far this node's clock may be ahead of the one by which a backup's freeze expires.
	clockSkew = time.Minute
)

// rows implements catalog.RowStore with the key-value store.
type rows struct {
	*kv.Store
	cluster *cluster.Cluster
	now     func() time.Time
}

func finalized(c *cluster.Cluster) bool { return c.Topology().Version >= metadata.VersionRepair }

// Enabled avoids RequireVersion, which would upgrade a standalone node and so prevent its rollback.
func (r rows) Enabled(ctx context.Context) (bool, error) {
	if finalized(r.cluster) {
		return true, nil
	}
	err := r.cluster.ReadBarrier(ctx)
	return finalized(r.cluster), err
}

func (r rows) AwaitBackup(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	if err := r.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	for r.cluster.Metadata().Frozen(r.now().Add(-clockSkew).UnixMilli()) {
		if !retry.Sleep(ctx, backupPoll) {
			return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "wait for a backup to take its snapshots")
		}
	}
	return nil
}
