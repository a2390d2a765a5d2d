package bucketsvc

import (
	"context"
	"slices"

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
	return slices.ContainsFunc(results, func(r fanout.Result[bool]) bool { return r.Value })
}
