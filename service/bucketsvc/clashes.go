package bucketsvc

import (
	"context"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

const callClashing broker.ServiceCall[s3store.Write, []string] = "buckets.clashing"

func (s *Service) handleClashing(_ context.Context, w s3store.Write) ([]string, error) {
	return s.buckets.Remote.Clashing(w), nil
}

// clashingAtPeers leaves out the nodes that do not respond, so that uploads continue while a node is down.
func (s *Service) clashingAtPeers(ctx context.Context, w s3store.Write) (keys []string) {
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	b := s.env.Broker
	for _, r := range fanout.Ask(ctx, fanout.Peers(b.Cluster()), func(node string) ([]string, error) { return callClashing.At(ctx, b, node, w) }) {
		keys = append(keys, r.Value...)
	}
	return keys
}
