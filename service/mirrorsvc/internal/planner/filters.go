package planner

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// consumerNames returns the names of all registered consumers of a stream.
func consumerNames(s *mirror.Stream) []string {
	return slices.Concat(s.Consumers, slices.Sorted(maps.Keys(s.FilteredConsumers)))
}

// changedFilters returns the source's consumers whose filter the copy lacks, or should lack.
func (f *follower) changedFilters() []string {
	if f.source.Runnel == nil { // the Kinesis API does not show filters
		return nil
	}
	return slices.DeleteFunc(consumerNames(&f.remote.Stream), func(name string) bool {
		return f.remote.FilteredConsumers[name] == f.local.FilteredConsumers[name]
	})
}

// copyFilters registers consumers as needed, and gives them the source's filters.
func (f *follower) copyFilters(ctx context.Context, consumers []string) error {
	b := f.env.Broker
	for i, name := range consumers {
		pattern, err := filter.Canonical(f.remote.FilteredConsumers[name])
		// A cluster that cannot store the filter must not get the consumer without it.
		if err = cmp.Or(err, b.Filters().Check(ctx)); err != nil {
			return err
		}
		if err := f.register(ctx, without([]string{name}, consumerNames(&f.local.Stream))); err != nil && i > 0 { // only a few can be registered at a time
			return stream.Wrap(stream.CodeUnavailable, err, "register a consumer")
		} else if err != nil {
			return err
		}
		if err := b.SetConsumerFilter(ctx, broker.Resource{Stream: f.local.Name, Consumer: name}, pattern); err != nil {
			return err
		}
	}
	return nil
}
