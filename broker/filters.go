package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/filter"
)

// Filters returns the service that reports on filters: whether they can be used, and what they have done.
func (b *Broker) Filters() fetch.Filters { return b.fetch.Filters() }

// SetConsumerFilter attaches a filter to a registered consumer, or removes it if pattern is empty.
// Storing the first filter finalizes a single node.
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
	if err := b.groups.FinalizeForFilter(ctx); err != nil {
		return err
	}
	_, err = b.control.ProposeSetting(ctx, &metadata.SetConsumerFilter{Resource: r, Pattern: pattern})
	return err
}

// SetGroupFilter changes the filter of a consumer group, or removes it if pattern is empty. It fails with
// CodeInUse if the group has members. Storing the first filter finalizes a single node.
func (b *Broker) SetGroupFilter(ctx context.Context, name, group, pattern string) error {
	return b.coordinator.SetFilter(ctx, name, group, pattern)
}
