package broker

import (
	"context"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// Limits of consumer groups.
const (
	MaxConsumerGroups   = 1000 // of a stream
	MaxGroupMembers     = 1000 // of a consumer group
	MaxCheckpointNote   = 1 << 10
	MinGroupSession     = 3 * time.Second
	MaxGroupSession     = 5 * time.Minute
	DefaultGroupSession = 10 * time.Second
)

// Heartbeat is what a member of a consumer group says again and again.
type Heartbeat struct {
	Member, Label string
	Held          []HeldLease // what it still works on
	Leave         bool
	Session       time.Duration // how long it may be silent
	Start         From          // of shards without a checkpoint, if this makes the group
}

// HeldLease names a lease.
type HeldLease struct {
	Shard string
	Epoch uint64
}

// GroupLease is a shard that a member is to read.
type GroupLease struct {
	Shard uint32
	Epoch uint64
	Next  stream.Position // 0: from the horizon
	Note  []byte
}

// GroupLeases are all shards that a member is to read.
type GroupLeases struct {
	Leases     []GroupLease
	Next       time.Duration // until the next heartbeat
	Generation uint64
}

// ConsumerGroupInfo is a consumer group in short.
type ConsumerGroupInfo struct {
	Name       string
	Size       int // members, as far as the coordinator has heard of them
	Generation uint64
	CreatedMs  int64
}

// ConsumerGroupState is a consumer group with all there is to say.
type ConsumerGroupState struct {
	ConsumerGroupInfo
	Members []GroupMember
	Shards  []GroupShard
}

// GroupMember is a member of a consumer group.
type GroupMember struct {
	ID, Label string
	Shards    int
	JoinedMs  int64
	HeardMs   int64
}

// GroupShard is how far a consumer group has come in a shard.
type GroupShard struct {
	shardlog.Checkpoint // its Owner is the member that reads it now
	Waiting             bool
	LagRecords          uint64
	LagMs               int64
}

// The names of calls between nodes that are about consumer groups.
const (
	callBeat       = "consumers.heartbeat"
	callConsumers  = "consumers.list"
	callGroup      = "consumers.describe"
	callReset      = "consumers.reset"
	callForget     = "consumers.delete"
	callProgress   = "consumers.progress"
	callMoveGroups = "consumers.move"
)

func (b Local) consumerMethods() map[string]method {
	return map[string]method{
		callBeat:       asMethod(b.beatHere),
		callConsumers:  asMethod(b.consumersHere),
		callGroup:      asMethod(b.groupHere),
		callReset:      asMethod(b.resetHere),
		callForget:     asMethod(b.forgetHere),
		callProgress:   asMethod(b.progressHere),
		callMoveGroups: asMethod(b.moveHere),
	}
}

// groupCall is a call for the coordinator of a consumer group.
type groupCall struct {
	Of     shardlog.ConsumerGroup
	Stream string // its name, for texts
	Beat   Heartbeat
	To     From
	Shards []uint32
	Force  bool
}

// coordinatedBy is the data group whose leader coordinates a consumer group: one of those
// that were founded with the cluster, since their number never changes.
func coordinatedBy(of shardlog.ConsumerGroup, founding uint32) uint32 {
	h := fnv.New64a()
	var id [8]byte
	for i := range id {
		id[i] = byte(of.Stream >> (56 - 8*i))
	}
	_, _ = h.Write(id[:]) // never fails
	_, _ = h.Write([]byte(of.Name))
	return 1 + uint32(h.Sum64()%uint64(max(founding, 1)))
}

// atCoordinator has a call done by the coordinator of a consumer group. All of them may be
// repeated, so that an unknown outcome is one to try again.
func atCoordinator[A any](ctx context.Context, b *Broker, method, name, group string, c groupCall, here func(context.Context, groupCall) (A, error)) (answer A, err error) {
	s, err := b.streamNamed(ctx, name)
	if err != nil {
		return answer, err
	}
	c.Of, c.Stream = shardlog.ConsumerGroup{Stream: s.ID, Name: group}, name
	err = b.atLeader(ctx, coordinatedBy(c.Of, b.meta.Founding()), func(ctx context.Context, node string) (err error) {
		answer, err = atNode(ctx, b, node, method, c, here)
		return err
	})
	return answer, repeatably(err)
}

func repeatably(err error) error {
	if stream.CodeOf(err) == stream.CodeUnknownOutcome {
		return stream.Wrap(stream.CodeUnavailable, err, "the request timed out; it is safe to retry")
	}
	return err
}

// Heartbeat joins a consumer group, stays in it, or leaves it. Errors: CodeNotFound if there is
// no such stream, CodeLimitExceeded.
func (b *Broker) Heartbeat(ctx context.Context, name, group string, beat Heartbeat) (GroupLeases, error) {
	return atCoordinator(ctx, b, callBeat, name, group, groupCall{Beat: beat}, b.Local().beatHere)
}

// ConsumerGroup describes a consumer group. Errors: CodeNotFound.
func (b *Broker) ConsumerGroup(ctx context.Context, name, group string) (ConsumerGroupState, error) {
	return atCoordinator(ctx, b, callGroup, name, group, groupCall{}, b.Local().groupHere)
}

// ResetConsumerGroup has a consumer group go on elsewhere, in some shards or, without any, in
// all. If it fails, some may have been moved.
func (b *Broker) ResetConsumerGroup(ctx context.Context, name, group string, to From, shards []string) error {
	c := groupCall{To: to}
	for _, text := range shards {
		index, err := stream.ParseShardName(text)
		if err != nil {
			return b.account.NoShard(text, name)
		}
		c.Shards = append(c.Shards, index)
	}
	slices.Sort(c.Shards)
	c.Shards = slices.Compact(c.Shards) // a second move of a shard would be fenced by the first
	_, err := atCoordinator(ctx, b, callReset, name, group, c, b.Local().resetHere)
	return err
}

// DeleteConsumerGroup forgets a consumer group. One that has members is refused with CodeInUse,
// unless force is set. If it fails, some checkpoints may be gone.
func (b *Broker) DeleteConsumerGroup(ctx context.Context, name, group string, force bool) error {
	_, err := atCoordinator(ctx, b, callForget, name, group, groupCall{Force: force}, b.Local().forgetHere)
	return err
}

// ConsumerGroups lists consumer groups of a stream whose names come after one, by name.
func (b *Broker) ConsumerGroups(ctx context.Context, name, after string, limit int) (groups []ConsumerGroupInfo, more bool, err error) {
	s, err := b.streamNamed(ctx, name)
	if err != nil {
		return nil, false, err
	}
	told := make([][]ConsumerGroupInfo, b.meta.Founding())
	all, ctx := errgroup.WithContext(ctx)
	for i := range told {
		c := consumersCall{Group: uint32(i + 1), After: shardlog.ConsumerGroup{Stream: s.ID, Name: after}, Limit: limit + 1}
		all.Go(func() error {
			return b.atLeader(ctx, c.Group, func(ctx context.Context, node string) (err error) {
				told[i], err = atNode(ctx, b, node, callConsumers, c, b.Local().consumersHere)
				return err
			})
		})
	}
	if err := all.Wait(); err != nil {
		return nil, false, err
	}
	groups = slices.Concat(told...)
	slices.SortFunc(groups, func(x, y ConsumerGroupInfo) int { return strings.Compare(x.Name, y.Name) })
	return groups[:min(limit, len(groups))], len(groups) > limit, nil
}

type consumersCall struct {
	Group uint32
	After shardlog.ConsumerGroup
	Limit int
}

// consumersHere lists the consumer groups that one data group coordinates.
func (b Local) consumersHere(_ context.Context, c consumersCall) ([]ConsumerGroupInfo, error) {
	g := b.group(c.Group)
	if g == nil || !g.coalescer.Serving() {
		return nil, errNoLeader
	}
	records, err := g.machine.ConsumerGroups(c.After, c.Limit)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInternal, err, "read the consumer groups")
	}
	infos := make([]ConsumerGroupInfo, len(records))
	for i, r := range records {
		infos[i] = ConsumerGroupInfo{Name: r.Name, Generation: r.Generation, CreatedMs: r.CreatedMs, Size: b.coordinators.members(r.ConsumerGroup)}
	}
	return infos, nil
}
