package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/coordinator"
)

// GroupCheckpoint tells how far the holder of a lease has come.
type GroupCheckpoint = coordinator.GroupCheckpoint

// Limits of consumer groups.
const (
	MaxConsumerGroups   = coordinator.MaxConsumerGroups
	MaxGroupMembers     = coordinator.MaxGroupMembers
	MaxCheckpointNote   = coordinator.MaxCheckpointNote
	MinGroupSession     = coordinator.MinGroupSession
	MaxGroupSession     = coordinator.MaxGroupSession
	DefaultGroupSession = coordinator.DefaultGroupSession
)

// Heartbeat is what a member of a consumer group says again and again.
type Heartbeat = coordinator.Heartbeat

// HeldLease names a lease.
type HeldLease = coordinator.HeldLease

// GroupLease is a shard that a member is to read.
type GroupLease = coordinator.GroupLease

// GroupLeases are all shards that a member is to read.
type GroupLeases = coordinator.GroupLeases

// ConsumerGroupInfo is a consumer group in short.
type ConsumerGroupInfo = coordinator.ConsumerGroupInfo

// ConsumerGroupState is a consumer group with all there is to say.
type ConsumerGroupState = coordinator.ConsumerGroupState

// GroupMember is a member of a consumer group.
type GroupMember = coordinator.GroupMember

// GroupShard is how far a consumer group has come in a shard.
type GroupShard = coordinator.GroupShard

// GroupLag is how far a consumer group is behind in a shard that this node leads.
type GroupLag = coordinator.GroupLag

// GroupActivity is what happens in a consumer group that this node coordinates.
type GroupActivity = coordinator.GroupActivity

// Checkpoint stores how far a member has come in shards that are leased to it, each for
// itself: errs has as many elements. A lease that has ended is refused with CodeFenced.
func (b *Broker) Checkpoint(ctx context.Context, name, group, member string, at []GroupCheckpoint) (errs []error, err error) {
	return b.coordinator.Checkpoint(ctx, name, group, member, at)
}

// Heartbeat joins a consumer group, stays in it, or leaves it. Errors: CodeNotFound if there is
// no such stream, CodeLimitExceeded.
func (b *Broker) Heartbeat(ctx context.Context, name, group string, beat Heartbeat) (GroupLeases, error) {
	return b.coordinator.Heartbeat(ctx, name, group, beat)
}

// ConsumerGroup describes a consumer group. Errors: CodeNotFound.
func (b *Broker) ConsumerGroup(ctx context.Context, name, group string) (ConsumerGroupState, error) {
	return b.coordinator.ConsumerGroup(ctx, name, group)
}

// ResetConsumerGroup has a consumer group go on elsewhere, in some shards or, without any, in
// all. If it fails, some may have been moved.
func (b *Broker) ResetConsumerGroup(ctx context.Context, name, group string, to From, shards []string) error {
	return b.coordinator.ResetConsumerGroup(ctx, name, group, to, shards)
}

// DeleteConsumerGroup forgets a consumer group. One that has members is refused with CodeInUse,
// unless force is set. If it fails, some checkpoints may be gone.
func (b *Broker) DeleteConsumerGroup(ctx context.Context, name, group string, force bool) error {
	return b.coordinator.DeleteConsumerGroup(ctx, name, group, force)
}

// ConsumerGroups lists consumer groups of a stream whose names come after one, by name.
func (b *Broker) ConsumerGroups(ctx context.Context, name, after string, limit int) (groups []ConsumerGroupInfo, more bool, err error) {
	return b.coordinator.ConsumerGroups(ctx, name, after, limit)
}

// GroupLags tells how far consumer groups are behind in the shards that this node leads, for
// the first 2,000 of them.
func (b *Broker) GroupLags() []GroupLag {
	return b.coordinator.GroupLags()
}

// GroupActivities tells of the consumer groups that this node coordinates.
func (b *Broker) GroupActivities() []GroupActivity {
	return b.coordinator.GroupActivities()
}
