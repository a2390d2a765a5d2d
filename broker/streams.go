package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// StreamSpec describes a stream to create.
type StreamSpec = control.StreamSpec

// AllShardMetrics stands for every shard-level metric.
const AllShardMetrics = control.AllShardMetrics

// Lookup describes a stream from this node's metadata. It is not rate-limited, because other calls use
// it for their checks.
func (b *Broker) Lookup(name string) (StreamInfo, error) {
	return b.control.Lookup(name)
}

// CreateStream creates a stream whose shards have equal hash ranges. It returns when the stream is
// CREATING. With Config.AwaitChanges, this method and those below return when the change is complete.
// Errors: CodeInUse if the name is taken, CodeLimitExceeded.
func (b *Broker) CreateStream(ctx context.Context, spec StreamSpec) error {
	if err := b.checkRegionOf(spec.Name); err != nil && !b.Exists(spec.Name) && !logstore.Managed(spec.Name) {
		return err
	}
	if err := b.requireCompression(ctx, spec.Compression); err != nil {
		return err
	}
	return b.control.CreateStream(ctx, spec)
}

// DeleteStream returns when the stream is DELETING. A stream with registered consumers is rejected
// with CodeInUse, unless enforceConsumerDeletion deletes them too.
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

// UpdateShardCount returns the previous number of open shards when the stream is UPDATING. The final
// shards have equal hash ranges.
func (b *Broker) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	return b.control.UpdateShardCount(ctx, name, target)
}

// SetRetention returns when the new retention holds for every shard.
func (b *Broker) SetRetention(ctx context.Context, name string, hours int, dir RetentionChange) error {
	return b.control.SetRetention(ctx, name, hours, dir)
}

// DescribeStream describes a stream in any status; ListShards lists its shards. If the metadata has
// been leaderless for a while, the result comes from this node's copy and is marked stale.
func (b *Broker) DescribeStream(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStream(ctx, name)
}

// DescribeStreamSummary is DescribeStream with its own rate limit and the number of channels.
func (b *Broker) DescribeStreamSummary(ctx context.Context, name string) (StreamInfo, error) {
	return b.control.DescribeStreamSummary(ctx, name)
}

// ListStreams lists the streams of a realm, or of all for the zero Realm, in name order, starting
// after the given full name.
func (b *Broker) ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []StreamInfo, more bool, err error) {
	return b.control.ListStreams(ctx, realm, after, limit)
}

// ListShards lists the shards with an index greater than after (-1 for all), in index order. It fails
// with CodeInUse unless the stream is ACTIVE or UPDATING. If the metadata has been leaderless for a
// while, the result comes from this node's copy and is marked stale.
func (b *Broker) ListShards(ctx context.Context, name string, f ShardFilter, after int64, limit int) (shards []ShardInfo, more bool, err error) {
	return b.control.ListShards(ctx, name, f, after, limit)
}

// ChargeDryRun charges a dry-run request to its rate limit, or fails with CodeLimitExceeded.
func (b *Broker) ChargeDryRun(name string) error {
	return b.control.ChargeDryRun(name)
}

// ChangeStreamTags is ChangeTags for a stream, with separate rate limits.
func (b *Broker) ChangeStreamTags(ctx context.Context, name string, set []Tag, remove []string) error {
	return b.control.ChangeStreamTags(ctx, name, set, remove)
}
