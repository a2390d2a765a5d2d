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
	backupPoll = 250 * time.Millisecond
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

// AwaitBackup needs no timeout, because the freeze of a backup that was killed expires.
func (r rows) AwaitBackup(ctx context.Context) error {
	for r.cluster.ReadBarrier(ctx) != nil || r.pinning() {
		if !retry.Sleep(ctx, backupPoll) {
			return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "wait for a backup to take its snapshots")
		}
	}
	return nil
}

// pinning reports whether a backup could miss rows that are written now.
func (r rows) pinning() bool {
	meta := r.cluster.Metadata()
	return finalized(r.cluster) && meta.Frozen(max(meta.TimeMs(), r.now().Add(-clockSkew).UnixMilli()))
}
