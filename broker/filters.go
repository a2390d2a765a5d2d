package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/filter"
)

// RequireFilters returns an error unless the cluster can store filters. It finalizes a single node.
func (b *Broker) RequireFilters(ctx context.Context) error {
	return b.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "a filter")
}

// SetConsumerFilter attaches a filter to a registered consumer, or removes it if pattern is empty.
func (b *Broker) SetConsumerFilter(ctx context.Context, r Resource, pattern string) error {
	pattern, err := filter.Canonical(pattern)
	if err != nil {
		return err
	}
	if b.meta.Topology().Version < metadata.VersionStrictAuth {
		// Neither a mistyped name nor a call that changes nothing may finalize a single node.
		if info, err := b.DescribeConsumer(ctx, r); err != nil || info.Filter == pattern {
			return err
		}
	}
	if err := b.RequireFilters(ctx); err != nil {
		return err
	}
	_, err = b.control.ProposeSetting(ctx, &metadata.SetConsumerFilter{Resource: r, Pattern: pattern})
	return err
}

// SetGroupFilter changes the filter of a consumer group, or removes it if pattern is empty. It fails with
// CodeInUse if the group has members.
func (b *Broker) SetGroupFilter(ctx context.Context, name, group, pattern string) error {
	return b.coordinator.SetFilter(ctx, name, group, pattern)
}

// FilterStats holds the counters of a registered consumer's filter, or of a stream's other filters.
type FilterStats = fetch.FilterStats

// FilterStats returns what the filters of this node's subscriptions have done.
func (b *Broker) FilterStats() []FilterStats { return b.fetch.FilterStats() }

// FilteredRecords counts a stream's records by filter.Verdict over all nodes, for each registered consumer
// and, under "", for the other subscribers. partial means that a node did not respond.
func (b *Broker) FilteredRecords(ctx context.Context, name string) (byConsumer map[string][filter.Verdicts]uint64, partial bool) {
	return b.fetch.FilteredRecords(ctx, name)
}
