package rpc

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

// expiredInterval is how often a session that asked for reports of expired records looks for new ones.
const expiredInterval = 2 * time.Second

// pushExpired sends each report of the queue's dispatcher once, until ctx ends.
func (c *session) pushExpired(ctx context.Context) error {
	var sent map[dispatch.Expired]bool
	for retry.Sleep(ctx, expiredInterval) {
		q, err := c.current(ctx)
		if err != nil {
			return err
		}
		recent, err := c.Queues.Records.RecentlyExpired(ctx, q)
		if err != nil {
			continue // deliveries report an outage, and a node of an earlier release lacks the call
		}
		resp, known := &runnelv1.ConsumeQueueResponse{}, make(map[dispatch.Expired]bool, len(recent))
		for _, e := range recent {
			if known[e] = true; !sent[e] {
				resp.Expired = append(resp.Expired, &runnelv1.ConsumeQueueResponse_Expired{
					Stream: e.Stream, Shard: stream.ShardName(e.Shard), From: uint64(e.From), Next: uint64(e.Next), Certain: e.Certain,
				})
			}
		}
		if sent = known; len(resp.Expired) > 0 {
			if err := c.send(resp); err != nil {
				return err
			}
		}
	}
	return nil
}
