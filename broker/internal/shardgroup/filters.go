package shardgroup

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
)

// CheckFilters returns an error if filters must wait for `runnel cluster finalize`. It changes nothing: a
// single node passes, and finalizes itself only when it stores a filter.
func (svc *Service) CheckFilters(ctx context.Context) error {
	t := svc.meta.Topology()
	other := func(n metadata.Node) bool { return n.State != metadata.NodeRemoved && n.ID != svc.cluster.NodeID() }
	if svc.cluster.Standalone() || t.Formed && !slices.ContainsFunc(t.Nodes, other) {
		return nil
	}
	return svc.FinalizeForFilter(ctx)
}

// FinalizeForFilter is CheckFilters that also finalizes a single node, which cannot be undone. Call it
// just before storing a filter, after every check that could reject the request.
func (svc *Service) FinalizeForFilter(ctx context.Context) error {
	return svc.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "a filter")
}
