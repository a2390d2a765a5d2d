package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// The names of calls between nodes. They are on the wire: none is given another
// meaning.
const (
	callIndex      = "metadata.index"
	callReady      = "metadata.group-ready"
	callCreate     = "stream.create"
	callDelete     = "stream.delete"
	callSplit      = "stream.split"
	callMerge      = "stream.merge"
	callScale      = "stream.scale"
	callRetain     = "stream.retain"
	callDescribe   = "stream.describe"
	callSummary    = "stream.summary"
	callStreams    = "stream.list"
	callShards     = "stream.shards"
	callLeader     = "group.leader"
	callDo         = "group.do"
	callLocate     = "group.locate"
	callMember     = "group.member"
	callMembers    = "group.members"
	callDrop       = "group.drop"
	callRebuild    = "group.rebuild"
	callRestart    = "group.restart"
	callStatus     = "node.status"
	callClock      = "node.clock"
	callQuarantine = "group.quarantine"
	callJoin       = "cluster.join"
	callCluster    = "cluster.status"
	callChange     = "cluster.change"
	callSettle     = "metadata.settle"
	callLook       = "metadata.look"
	callTagStream  = "metadata.tag-stream"
	callClaim      = "shard.claim"
	callTraffic    = "group.traffic"
	callTide       = "group.index"
	callWatch      = "group.watch"
)

func (b Local) methodsByName() map[string]method {
	return map[string]method{
		callIndex:      asMethod(b.index),
		callReady:      asMethod(b.groupReady),
		callCreate:     asMethod(b.create),
		callDelete:     asMethod(b.remove),
		callSplit:      asMethod(b.split),
		callMerge:      asMethod(b.merge),
		callScale:      asMethod(b.scale),
		callRetain:     asMethod(b.retain),
		callDescribe:   asMethod(b.describeOne),
		callSummary:    asMethod(b.summarize),
		callStreams:    asMethod(b.list),
		callShards:     asMethod(b.shardsOf),
		callLeader:     asMethod(b.leaderOf),
		callDo:         asMethod(b.doHere),
		callLocate:     asMethod(b.locateHere),
		callMember:     asMethod(b.changeMember),
		callMembers:    asMethod(b.members),
		callDrop:       asMethod(b.drop),
		callRebuild:    asMethod(b.rebuild),
		callRestart:    asMethod(b.restart),
		callStatus:     asMethod(b.status),
		callClock:      asMethod(b.wall),
		callQuarantine: asMethod(b.quarantine),
		callJoin:       asMethod(b.join),
		callCluster:    asMethod(b.clusterStatus),
		callChange:     asMethod(b.change),
		callSettle:     asMethod(b.settleHere),
		callLook:       asMethod(b.lookHere),
		callTagStream:  asMethod(b.tagStreamHere),
		callClaim:      asMethod(b.claimHere),
		callTraffic:    asMethod(b.traffic),
		callTide:       asMethod(b.tideHere),
		callWatch:      asMethod(b.watchHere),
	}
}

// What the calls of the control plane carry.
type (
	deleteCall struct {
		Name             string
		EnforceConsumers bool
	}
	splitCall struct {
		Name, Shard string
		At          stream.HashKey
	}
	mergeCall struct{ Name, Shard, Adjacent string }
	scaleCall struct {
		Name   string
		Target int
	}
	retainCall struct {
		Name  string
		Hours int
		Dir   RetentionChange
	}
	listCall struct {
		Realm stream.Realm
		After string
		Limit int
	}
	listAnswer struct {
		Infos []StreamInfo
		More  bool
	}
	shardsCall struct {
		Name   string
		Filter ShardFilter
		After  int64
		Limit  int
	}
	shardsAnswer struct {
		Shards []ShardInfo
		More   bool
	}
)

func (b Local) create(ctx context.Context, c StreamSpec) (nothing, error) {
	return nothing{}, b.CreateStream(ctx, c)
}

func (b Local) remove(ctx context.Context, c deleteCall) (nothing, error) {
	return nothing{}, b.DeleteStream(ctx, c.Name, c.EnforceConsumers)
}

func (b Local) split(ctx context.Context, c splitCall) (nothing, error) {
	return nothing{}, b.SplitShard(ctx, c.Name, c.Shard, c.At)
}

func (b Local) merge(ctx context.Context, c mergeCall) (nothing, error) {
	return nothing{}, b.MergeShards(ctx, c.Name, c.Shard, c.Adjacent)
}

func (b Local) scale(ctx context.Context, c scaleCall) (int, error) {
	return b.UpdateShardCount(ctx, c.Name, c.Target)
}

func (b Local) retain(ctx context.Context, c retainCall) (nothing, error) {
	return nothing{}, b.SetRetention(ctx, c.Name, c.Hours, c.Dir)
}

func (b Local) describeOne(ctx context.Context, name string) (StreamInfo, error) {
	return b.DescribeStream(ctx, name)
}

func (b Local) summarize(ctx context.Context, name string) (StreamInfo, error) {
	return b.DescribeStreamSummary(ctx, name)
}

func (b Local) list(ctx context.Context, c listCall) (listAnswer, error) {
	infos, more, err := b.ListStreams(ctx, c.Realm, c.After, c.Limit)
	return listAnswer{infos, more}, err
}

func (b Local) shardsOf(ctx context.Context, c shardsCall) (shardsAnswer, error) {
	shards, more, err := b.ListShards(ctx, c.Name, c.Filter, c.After, c.Limit)
	return shardsAnswer{shards, more}, err
}

// CreateStream makes a stream with even shards. It returns when the stream is
// CREATING; Describe tells when it is ACTIVE. With Config.AwaitChanges this method and those
// below return when the change is complete.
// Errors: CodeInUse if there is one of that name, CodeLimitExceeded.
func (b *Broker) CreateStream(ctx context.Context, spec StreamSpec) error {
	_, err := changeMeta(ctx, b, callCreate, spec, b.Local().create)
	return err
}

// DeleteStream returns when the stream is DELETING. One that has registered consumers is
// refused with CodeInUse, unless enforceConsumerDeletion takes them along.
func (b *Broker) DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	_, err := changeMeta(ctx, b, callDelete, deleteCall{name, enforceConsumerDeletion}, b.Local().remove)
	return err
}

// SplitShard returns when the stream is UPDATING.
func (b *Broker) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	_, err := changeMeta(ctx, b, callSplit, splitCall{name, shard, at}, b.Local().split)
	return err
}

// MergeShards returns when the stream is UPDATING. shard is the lower neighbour.
func (b *Broker) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	_, err := changeMeta(ctx, b, callMerge, mergeCall{name, shard, adjacent}, b.Local().merge)
	return err
}

// UpdateShardCount returns when the stream is UPDATING, with the count of open
// shards before. The final ranges are the even ones.
func (b *Broker) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	return changeMeta(ctx, b, callScale, scaleCall{name, target}, b.Local().scale)
}

// SetRetention returns when the new retention holds for every shard.
func (b *Broker) SetRetention(ctx context.Context, name string, hours int, dir RetentionChange) error {
	_, err := changeMeta(ctx, b, callRetain, retainCall{name, hours, dir}, b.Local().retain)
	return err
}

// DescribeStream tells what is known of a stream, whatever its status. Its
// shards are ListShards'. Without a leader for a while it tells what this node
// knows.
func (b *Broker) DescribeStream(ctx context.Context, name string) (StreamInfo, error) {
	info, err := atMeta(ctx, b, callDescribe, name, b.Local().describeOne)
	if b.leaderless(err) {
		return b.staleStream(name)
	}
	return info, err
}

// DescribeStreamSummary is DescribeStream at another rate, and with the number of channels.
func (b *Broker) DescribeStreamSummary(ctx context.Context, name string) (StreamInfo, error) {
	info, err := atMeta(ctx, b, callSummary, name, b.Local().summarize)
	if b.leaderless(err) {
		info, err = b.staleStream(name)
	}
	info.Channels = b.channels(name)
	return info, err
}

// ListStreams lists streams whose full names come after the given one, by name: those of a
// realm, or, for the zero Realm, all.
func (b *Broker) ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []StreamInfo, more bool, err error) {
	a, err := atMeta(ctx, b, callStreams, listCall{realm, after, limit}, b.Local().list)
	return a.Infos, a.More, err
}

// ListShards lists shards whose index is greater than after (-1 for all), by
// index. Errors: CodeInUse unless the stream is ACTIVE or UPDATING. Without a
// leader for a while it lists what this node knows.
func (b *Broker) ListShards(ctx context.Context, name string, f ShardFilter, after int64, limit int) (shards []ShardInfo, more bool, err error) {
	a, err := atMeta(ctx, b, callShards, shardsCall{name, f, after, limit}, b.Local().shardsOf)
	if b.leaderless(err) {
		return b.staleShards(name, f, after, limit)
	}
	return a.Shards, a.More, err
}

// staleStream is what this node knows of a stream. That there is none it can not know.
func (b *Broker) staleStream(name string) (StreamInfo, error) {
	s, ok := b.meta.Stream(name)
	if !ok {
		return StreamInfo{}, errNotFresh
	}
	info := b.info(s)
	info.Stale = true
	return info, nil
}

// staleShards are the shards that this node knows. It can not know that there are
// none, that there is no such stream, or that it is not ready yet.
func (b *Broker) staleShards(name string, f ShardFilter, after int64, limit int) (shards []ShardInfo, more bool, err error) {
	shards, more, err = b.listShards(name, f, after, limit)
	if code := stream.CodeOf(err); code == stream.CodeNotFound || code == stream.CodeInUse || err == nil && len(shards) == 0 {
		return nil, false, errNotFresh
	}
	for i := range shards {
		shards[i].Stale = true
	}
	return shards, more, err
}

// leaderless tells whether a call failed because the metadata group has had no
// leader for a while.
func (b *Broker) leaderless(err error) bool {
	return stream.CodeOf(err) == stream.CodeUnavailable && !b.alone() && b.metaGroup().LeaderID() == "" && b.mayBeStale(0)
}

// doCall is a command for a data group.
type doCall struct {
	Group   uint32
	Command []byte
	// Expiry tells that the shards are to go because they have expired: that is
	// done only by a clock that is not in doubt.
	Expiry bool
}

// doAnswer is shardlog.Answer on its way between nodes.
type doAnswer struct {
	States           []shardlog.ShardState
	Failed           []doFailure
	Trimmed, Refused int
	More             bool

	Group       shardlog.GroupRecord
	Refusal     *stream.Error
	Checkpoints []shardlog.CheckpointAnswer
}

type doFailure struct {
	Shard int // place in States
	Code  stream.Code
	Text  string
}

// do has the leader of a data group propose a command.
func (b *Broker) do(ctx context.Context, group uint32, c shardlog.Command, expiry bool) (shardlog.Answer, error) {
	call := doCall{Group: group, Command: shardlog.Encode(nil, shardlog.Stamp{}, c), Expiry: expiry}
	var a doAnswer
	err := b.atLeader(ctx, group, func(ctx context.Context, node string) (err error) {
		if node == "" {
			a, err = b.Local().doHere(ctx, call)
		} else {
			a, err = callPeer[doAnswer](ctx, b, node, callDo, call)
		}
		return err
	})
	if err != nil {
		return shardlog.Answer{}, err
	}
	return a.open(), nil
}

func (b Local) doHere(ctx context.Context, c doCall) (doAnswer, error) {
	_, command, err := shardlog.Decode(c.Command)
	if err != nil {
		return doAnswer{}, stream.Wrap(stream.CodeInvalidArgument, err, "decode the command")
	}
	if _, isAppend := command.(shardlog.Append); isAppend {
		return doAnswer{}, stream.Errorf(stream.CodeInvalidArgument, "records cannot be forwarded as a command")
	}
	g := b.group(c.Group)
	if g == nil {
		return doAnswer{}, errNoLeader
	}
	if c.Expiry && !g.mayExpire() {
		return doAnswer{}, errNotSure
	}
	a, err := g.coalescer.Do(ctx, command)
	if err != nil {
		return doAnswer{}, err
	}
	return sealAnswer(a), nil
}

var errNotSure = stream.Errorf(stream.CodeOverloaded, "the group's leader has not confirmed its clock yet")

func sealAnswer(a shardlog.Answer) doAnswer {
	d := doAnswer{
		Trimmed: a.Trimmed, Refused: a.Refused, More: a.More,
		Group: a.Group, Refusal: a.Refusal, Checkpoints: a.Checkpoints,
	}
	for i, s := range a.Shards {
		d.States = append(d.States, s.State)
		if s.Err != nil {
			d.Failed = append(d.Failed, doFailure{i, stream.CodeOf(s.Err), s.Err.Error()})
		}
	}
	return d
}

func (d doAnswer) open() shardlog.Answer {
	a := shardlog.Answer{
		Trimmed: d.Trimmed, Refused: d.Refused, More: d.More,
		Group: d.Group, Refusal: d.Refusal, Checkpoints: d.Checkpoints,
	}
	for _, s := range d.States {
		a.Shards = append(a.Shards, shardlog.ShardAnswer{State: s})
	}
	for _, f := range d.Failed {
		if f.Shard >= 0 && f.Shard < len(a.Shards) {
			a.Shards[f.Shard].Err = stream.Errorf(f.Code, "%s", f.Text)
		}
	}
	return a
}

// leaderOf is the leader of a group as far as this node knows.
func (b Local) leaderOf(_ context.Context, group uint32) (string, error) {
	return b.leaderNow(group), nil
}
