package broker

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

// Mirrors returns the part of the broker that keeps copies of other clusters' streams.
func (b *Broker) Mirrors() mirror.Streams { return b.copies }

// ReadStored is ReadUnread for a caller that accepts compressed blocks.
func (b *Broker) ReadStored(ctx context.Context, at Place, unreadSinceMs int64, maxBytes int) (Part, error) {
	return b.fetch.ReadStored(ctx, at, unreadSinceMs, maxBytes)
}

// CountUnread returns the number of a shard's records from a place on. It is an upper bound for records in
// older formats or in an object store that cannot be read.
func (b *Broker) CountUnread(ctx context.Context, at Place) (uint64, error) {
	return b.coordinator.CountUnread(ctx, at.Shard, at.Next)
}
