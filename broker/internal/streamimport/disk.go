package streamimport

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A restore leaves 5% of each disk, but at most maxHeadroomBytes, to live streams.
	maxHeadroomBytes  = 10 << 30
	diskCheckInterval = time.Second
	diskCheckTimeout  = 250 * time.Millisecond
)

// CheckDisks fails if a replica of a group is short of space. It ignores those that do not respond.
func (svc *Service) CheckDisks(ctx context.Context, group uint32) error {
	if at, ok := svc.hadRoom.Load(group); ok && time.Since(at.(time.Time)) < diskCheckInterval {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diskCheckTimeout)
	defer cancel()
	nodes := svc.meta.Topology().Replicas(group)
	if svc.cluster.Standalone() {
		nodes = []string{svc.cluster.NodeID()}
	}
	var all errgroup.Group
	for _, node := range nodes {
		all.Go(func() error {
			if short, err := cluster.AtNode(ctx, svc.cluster, node, callDisk, cluster.Empty{}); err == nil && short {
				return stream.Errorf(stream.CodeDiskFull, "the disk of node %s is nearly full, and the rest is kept for live streams; free some space", node)
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	svc.hadRoom.Store(group, time.Now())
	return nil
}

func (svc *Service) handleDisk(context.Context, cluster.Empty) (short bool, err error) {
	_, total, spare, err := svc.cluster.Store().Space()
	return spare < int64(min(total/20, maxHeadroomBytes)), err
}
