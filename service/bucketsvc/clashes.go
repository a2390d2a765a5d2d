package bucketsvc

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

const callClashing broker.ServiceCall[s3store.Write, bool] = "buckets.clashing"

func (s *Service) handleClashing(_ context.Context, w s3store.Write) (bool, error) {
	return s.buckets.Remote.IsWritingClash(w), nil
}

// peerIsWritingClash leaves out the nodes that do not respond, so that uploads continue while a node is down.
func (s *Service) peerIsWritingClash(ctx context.Context, w s3store.Write) bool {
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	b := s.env.Broker
	results := fanout.Ask(ctx, fanout.Peers(b.Cluster()), func(node string) (bool, error) { return callClashing.At(ctx, b, node, w) })
	if i := slices.IndexFunc(results, func(r fanout.Result[bool]) bool { return r.Err != nil }); i >= 0 && !errors.Is(ctx.Err(), context.Canceled) {
		if minute := time.Now().Unix() / 60; s.silentPeerMinute.Swap(minute) != minute {
			s.env.Logger.Warn("a node did not report its uploads in progress; if one of them has a key that clashes with a new upload, an object can be lost",
				"node", results[i].Node, "bucket", w.Bucket, "key", w.Key, "error", results[i].Err)
		}
	}
	return slices.ContainsFunc(results, func(r fanout.Result[bool]) bool { return r.Value })
}
