package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/client"
)

// saturationSeconds is how long a cluster has all that it can take.
const saturationSeconds = 600

// runSaturation has many callers put without a pause: nobody may lose the lead of
// a group because heartbeats wait behind records.
func runSaturation(ctx context.Context, b *bench) error {
	if b.nodes == 1 {
		b.sayf("  skipped: this scenario needs a cluster; use -nodes 3")
		return nil
	}
	err := b.with(ctx, "saturation", func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if _, err := create(ctx, c, streamName, loadShards); err != nil {
			return err
		}
		before, err := terms(ctx, c)
		if err != nil {
			return err
		}
		put, _, err := b.load(ctx, n, "saturation", &puts{
			client: c, more: n.also(), stream: streamName, workers: callers, records: 1, duration: b.seconds(saturationSeconds),
		})
		if err != nil {
			return err
		}
		after, err := terms(ctx, c)
		if err != nil {
			return err
		}
		elections := uint64(0)
		for group, term := range after {
			elections += term - before[group]
		}
		what := fmt.Sprintf("leader elections while %d callers saturate the cluster, %s", callers, size(put))
		b.report.AtMost("saturation", what, 0, float64(elections), func(v float64) string { return fmt.Sprintf("%.0f", v) })
		return nil
	})
	return errors.Join(err, b.remove("saturation"))
}

// terms are those of all groups, as the node knows that has heard of the latest.
func terms(ctx context.Context, c *client.Client) (map[uint32]uint64, error) {
	s, err := c.ClusterStatus(ctx)
	if err != nil {
		return nil, err
	}
	latest := map[uint32]uint64{}
	for _, n := range s.Nodes {
		for _, r := range n.Replicas {
			latest[r.Group] = max(latest[r.Group], r.Term)
		}
	}
	return latest, nil
}
