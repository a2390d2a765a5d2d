// Package polls times the GetRecords calls of a consumer that polls every shard at a fixed interval, as the
// Kinesis Client Library does.
package polls

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// Schedule spreads the polls of a stream's shards evenly over an interval. Its times are fixed, so a slower
// server gets as many polls as a faster one, unless a poll lasts longer than the interval.
type Schedule struct {
	Origin time.Time
	Every  time.Duration
	Shards int
}

// Next returns the first time after now at which a shard is due. Shards are numbered from 0.
func (s Schedule) Next(shard int, now time.Time) time.Time {
	first := s.Origin.Add(s.Every / time.Duration(s.Shards) * time.Duration(shard))
	if now.Before(first) {
		return first
	}
	return now.Add(s.Every - now.Sub(first)%s.Every)
}

// Wait returns when a shard is next due, or with an error when ctx ends.
func (s Schedule) Wait(ctx context.Context, shard int) error {
	return retry.Wait(ctx, time.Until(s.Next(shard, time.Now())))
}
