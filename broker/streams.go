package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/stream"
)

// StreamSpec is what a new stream is to be.
type StreamSpec = control.StreamSpec

// AllShardMetrics stands for every shard-level metric.
const AllShardMetrics = control.AllShardMetrics

// Lookup is what this node knows of a stream now. It is charged to no rate: it
// is for the checks of other calls.
func (b *Broker) Lookup(name string) (StreamInfo, error) {
	return b.control.Lookup(name)
}

// CreateStream makes a stream with even shards. It returns when the stream is
// CREATING; Describe tells when it is ACTIVE. With Config.AwaitChanges this method and those
// below return when the change is complete.
// Errors: CodeInUse if there is one of that name, CodeLimitExceeded.
func (b *Broker) CreateStream(ctx context.Context, spec StreamSpec) error {
	return b.control.CreateStream(ctx, spec)
}

// DeleteStream returns when the stream is DELETING. One that has registered consumers is
// refused with CodeInUse, unless enforceConsumerDeletion takes them along.
func (b *Broker) DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	return b.control.DeleteStream(ctx, name, enforceConsumerDeletion)
}

// SplitShard returns when the stream is UPDATING.
func (b *Broker) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	return b.control.SplitShard(ctx, name, shard, at)
}

// MergeShards returns when the stream is UPDATING. shard is the lower neighbour.
func (b *Broker) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	return b.control.MergeShards(ctx, name, shard, adjacent)
}

// UpdateShardCount returns when the stream is UPDATING, with the count of open
// shards before. The final ranges are the even ones.
func (b *Broker) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	return b.control.UpdateShardCount(ctx, name, target)
}

// SetRetention returns when the new retention holds for every shard.
func (b *Broker) SetRetention(ctx context.Context, name string, hours int, dir RetentionChange) error {
	return b.control.SetRetention(ctx, name, hours, dir)
}

// DescribeStream tells what is known of a stream, whatever its status. Its
// shards are ListShards'. Without a leader for a while it tells what this node
// knows.
func (b *Broker) DescribeStream(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStream(ctx, name)
}

// DescribeStreamSummary is DescribeStream at another rate, and with the number of channels.
func (b *Broker) DescribeStreamSummary(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStreamSummary(ctx, name)
}

// ListStreams lists streams whose full names come after the given one, by name: those of a
// realm, or, for the zero Realm, all.
func (b *Broker) ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []StreamInfo, more bool, err error) {
	return b.control.ListStreams(ctx, realm, after, limit)
}

// ListShards lists shards whose index is greater than after (-1 for all), by
// index. Errors: CodeInUse unless the stream is ACTIVE or UPDATING. Without a
// leader for a while it lists what this node knows.
func (b *Broker) ListShards(ctx context.Context, name string, f ShardFilter, after int64, limit int) (shards []ShardInfo, more bool, err error) {
	return b.control.ListShards(ctx, name, f, after, limit)
}

// ChargeDryRun counts a call that only asks whether it would succeed, or refuses it with
// CodeLimitExceeded.
func (b *Broker) ChargeDryRun(name string) error {
	return b.control.ChargeDryRun(name)
}

// ChangeStreamTags is ChangeTags for a stream, by operations that have rates of their own.
func (b *Broker) ChangeStreamTags(ctx context.Context, name string, set []Tag, remove []string) error {
	return b.control.ChangeStreamTags(ctx, name, set, remove)
}
