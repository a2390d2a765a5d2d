package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/scaling"
	"github.com/runnel-io/runnel/internal/fault"
	"github.com/runnel-io/runnel/stream"
)

// controlBytes is what a control-plane change may take on disk, with its
// entries in the data groups.
const controlBytes = 1 << 20

// Limits that hold while quotas are on.
const (
	maxCreating     = 5  // streams CREATING at once
	maxScalesPerDay = 10 // UpdateShardCount calls for one stream
)

func (b *Broker) limits() metadata.Limits {
	l := metadata.Limits{Shards: uint32(b.cfg.ShardLimit)}
	if b.cfg.Quotas {
		l.Creating, l.ScalesPerDay = maxCreating, maxScalesPerDay
		l.OnDemand, l.SwitchesPerDay, l.RekeysPerDay = maxOnDemand, maxSwitchesPerDay, maxRekeysPerDay
		l.Consumers, l.ConsumersCommitted, l.ConsumersCreating = maxConsumers, maxConsumersCommitted, maxConsumersCreating
	}
	return l
}

// dueMs is when a life-cycle state that begins now may end.
func (b *Broker) dueMs() int64 {
	return b.metaMs() + b.cfg.LifecycleDelay.Milliseconds()
}

// admit charges the control plane's rate and checks that the disk has room for
// a change.
func (b *Broker) admit(op controlOp, name string) error {
	if err := b.rates.charge(op, name, b.cfg.Now()); err != nil {
		return err
	}
	switch op {
	case opDeleteStream, opDecreaseRetention, opDeregisterConsumer, opDeleteDelivery: // these give space back
		return nil
	case opLockOutKey: // this can not wait, and takes next to none
		return nil
	}
	if err := b.deps.Store.CheckWritable(controlBytes); err != nil {
		return stream.Wrap(stream.CodeDiskFull, err, "the disk is full")
	}
	return nil
}

// CreateStream is Broker.CreateStream by the leader of the metadata.
func (b Local) CreateStream(ctx context.Context, spec StreamSpec) error {
	name, shards, retentionHours := spec.Name, spec.Shards, spec.RetentionHours
	if err := stream.CheckFullName(name); err != nil {
		return err
	}
	if spec.OnDemand && shards == 0 {
		shards = max(scaling.Initial, b.warmShards(spec.WarmMiBps, b.warmStreams()+1))
	}
	if shards < 1 {
		return stream.Errorf(stream.CodeValidation, "a stream needs at least one shard, not %d", shards)
	}
	if retentionHours == 0 {
		retentionHours = stream.DefaultRetentionHours
	}
	if err := metadata.CheckRetention(retentionHours); err != nil {
		return err
	}
	if err := b.admit(opCreateStream, name); err != nil {
		return err
	}
	if t := b.meta.Topology(); !b.alone() && !t.Formed {
		return stream.Errorf(stream.CodeUnavailable, "the cluster is forming: %d of %d nodes have joined", len(t.Nodes), t.Expect)
	}
	// What cannot be granted is not worth an entry as long as its shards.
	if b.meta.ChargedShards()+shards > b.cfg.ShardLimit {
		switch _, err := b.owned(ctx, name); {
		case err == nil:
			return b.account.Exists(name)
		case stream.CodeOf(err) != stream.CodeNotFound:
			return err
		}
		if have := b.meta.ChargedShards(); have+shards > b.cfg.ShardLimit {
			return b.account.ShardLimit(name, have, b.cfg.ShardLimit, shards)
		}
	}
	groups, err := b.place(b.led(ctx), shards)
	if err != nil {
		return err
	}
	_, err = b.propose(ctx, &metadata.CreateStream{
		Name: name, RetentionHours: uint32(retentionHours), Groups: groups, DueMs: b.dueMs(), Limits: b.limits(), Settings: spec.settings(),
	})
	return err
}

// warmShards is how many shards keep a stream ready for a throughput. Streams that are kept
// ready have at most half of the account's shards for it, in equal parts: the others are for
// traffic that is there.
func (b *Broker) warmShards(mibps, streams int) int {
	return min(mibps, b.cfg.ShardLimit/2/max(streams, 1))
}

// warmStreams is how many streams are kept ready for a throughput.
func (b *Broker) warmStreams() (n int) {
	b.meta.All(func(s *metadata.Stream) bool {
		if s.Settings().WarmMiBps > 0 {
			n++
		}
		return true
	})
	return n
}

func (s StreamSpec) settings() metadata.Settings {
	set := metadata.Settings{
		MaxRecordKiB: uint32(max(s.MaxRecordKiB, 0)), WarmMiBps: uint32(max(s.WarmMiBps, 0)), ScatterKeys: s.ScatterKeys, Tags: s.Tags,
	}
	if s.OnDemand {
		set.Mode = metadata.OnDemand
	}
	return set
}

// DeleteStream is Broker.DeleteStream by the leader of the metadata.
func (b Local) DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	if err := b.admit(opDeleteStream, name); err != nil {
		return err
	}
	_, err := b.propose(ctx, &metadata.DeleteStream{Name: name, EnforceConsumers: enforceConsumerDeletion, DueMs: b.dueMs()})
	return err
}

// SplitShard is Broker.SplitShard by the leader of the metadata.
func (b Local) SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error {
	if err := b.admit(opSplitShard, name); err != nil {
		return err
	}
	index, err := b.shardIndex(name, shard)
	if err != nil {
		return err
	}
	half := metadata.Child{Parent: index, Adjacent: -1}
	halves := []metadata.Child{half, half}
	if err := b.placeOwned(ctx, name, halves); err != nil {
		return err
	}
	_, err = b.propose(ctx, &metadata.SplitShard{
		Name: name, Shard: index, At: at, Groups: [2]uint32{halves[0].Group, halves[1].Group}, DueMs: b.dueMs(), Limits: b.limits(),
	})
	return err
}

// MergeShards is Broker.MergeShards by the leader of the metadata.
func (b Local) MergeShards(ctx context.Context, name, shard, adjacent string) error {
	if err := b.admit(opMergeShards, name); err != nil {
		return err
	}
	index, err := b.shardIndex(name, shard)
	if err != nil {
		return err
	}
	upper, err := b.shardIndex(name, adjacent)
	if err != nil {
		return err
	}
	whole := []metadata.Child{{Parent: index, Adjacent: int64(upper)}}
	if err := b.placeOwned(ctx, name, whole); err != nil {
		return err
	}
	_, err = b.propose(ctx, &metadata.MergeShards{
		Name: name, Shard: index, Adjacent: upper, Group: whole[0].Group, DueMs: b.dueMs(),
	})
	return err
}

// placeOwned is placeRound for what the owner of a stream asks for.
func (b *Broker) placeOwned(ctx context.Context, name string, children []metadata.Child) error {
	s, err := b.owned(ctx, name)
	if err != nil {
		return err
	}
	return b.placeRound(ctx, s, b.led(ctx), children)
}

// owned finds a stream by its name for a change. A node that led until a moment ago may
// not know it, or know one that is gone: it does not answer.
func (b *Broker) owned(ctx context.Context, name string) (*metadata.Stream, error) {
	if err := verify(ctx, b.metaGroup()); err != nil {
		return nil, err
	}
	s, ok := b.meta.Stream(name)
	if !ok {
		return nil, b.account.NoStream(name)
	}
	return s, nil
}

func (b *Broker) shardIndex(name, shard string) (uint32, error) {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return 0, b.account.NoShard(shard, name)
	}
	return index, nil
}

// UpdateShardCount is Broker.UpdateShardCount by the leader of the metadata.
func (b Local) UpdateShardCount(ctx context.Context, name string, target int) (current int, err error) {
	if target < 1 {
		return 0, stream.Errorf(stream.CodeValidation, "a stream needs at least one shard, not %d", target)
	}
	if err := b.admit(opUpdateShardCount, name); err != nil {
		return 0, err
	}
	answer, err := b.propose(ctx, &metadata.UpdateShardCount{
		Name: name, Target: uint32(min(target, 1<<31)), DueMs: b.dueMs(), Limits: b.limits(),
	})
	if err != nil {
		return 0, err
	}
	a, ok := answer.(*metadata.ScaleAnswer)
	if !ok {
		return 0, stream.Errorf(stream.CodeInternal, "unexpected response %T to a shard count change", answer)
	}
	return a.Current, nil
}

// SetRetention is Broker.SetRetention by the leader of the metadata.
func (b Local) SetRetention(ctx context.Context, name string, hours int, dir RetentionChange) error {
	if err := metadata.CheckRetention(hours); err != nil {
		return err
	}
	op := opIncreaseRetention
	if dir == RetentionDecrease {
		op = opDecreaseRetention
	}
	if err := b.admit(op, name); err != nil {
		return err
	}
	answer, err := b.propose(ctx, &metadata.SetRetention{
		Name: name, Hours: uint32(hours), MayIncrease: dir != RetentionDecrease, MayDecrease: dir != RetentionIncrease, DueMs: b.dueMs(),
	})
	if err != nil {
		return err
	}
	a, ok := answer.(*metadata.RetentionAnswer)
	if !ok {
		return stream.Errorf(stream.CodeInternal, "unexpected response %T to a retention change", answer)
	}
	if !a.Begun {
		return nil
	}
	return b.await(ctx, a.Stream, func(s *metadata.Stream) bool {
		return s.Op == nil || s.Op.Kind != metadata.OpRetention || s.Op.Step == metadata.StepFinish
	})
}

// await returns when done holds for the stream's published state, or the stream
// is gone.
func (b *Broker) await(ctx context.Context, id stream.StreamID, done func(*metadata.Stream) bool) error {
	for {
		s, ok := b.meta.StreamByID(id)
		if !ok || done(s) {
			return nil
		}
		select {
		case <-s.Superseded():
		case <-ctx.Done():
			return stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "the request ended early; the change will still take effect")
		case <-b.ctx.Done():
			return stream.Errorf(stream.CodeUnknownOutcome, "the node is shutting down; the change will still take effect")
		}
	}
}

// tidy looks for shards whose records have expired, and for what deleted streams have left.
func (b *Broker) tidy(ctx context.Context) {
	tick := time.NewTicker(b.cfg.tidyEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := b.tidyOnce(ctx); err != nil && ctx.Err() == nil {
			b.log.Warn("cannot drop expired shards; will retry", "error", err)
		}
		if err := b.tidyGroups(ctx); err != nil && ctx.Err() == nil {
			b.log.Warn("cannot drop the consumer groups of deleted streams; will retry", "error", err)
		}
	}
}

// tidyOnce drops expired shards of streams that are not being changed, and
// forgets the run-time state of shards that are no more.
func (b *Broker) tidyOnce(ctx context.Context) error {
	b.shards.sweep(b.meta)
	if leader, _ := b.metaGroup().Leadership(); !leader || b.meta.Frozen(b.metaMs()) {
		return nil
	}
	now := b.nowMs() - expiryMargin.Milliseconds()
	expired := make(map[stream.StreamID][]*metadata.Shard)
	b.meta.All(func(s *metadata.Stream) bool {
		if s.Status != metadata.Active || s.Op != nil {
			return true
		}
		for _, sh := range s.Shards() {
			if sh.Phase == metadata.Closed && sh.ClosedMs < s.HorizonMs(now) {
				expired[s.ID] = append(expired[s.ID], sh)
			}
		}
		return true
	})
	for id, shards := range expired {
		if err := b.expire(ctx, id, shards, true); err != nil {
			return fmt.Errorf("stream incarnation %d: %w", id, err)
		}
	}
	return nil
}

// expiryMargin is how long an expired shard is kept beyond its time.
const expiryMargin = 10 * time.Minute

// expire drops shards; careful leaves them if a leader's clock is in doubt.
func (b *Broker) expire(ctx context.Context, id stream.StreamID, shards []*metadata.Shard, careful bool) error {
	err := b.dropShards(ctx, shards, careful)
	if careful && stream.CodeOf(err) == errNotSure.Code {
		return nil // later
	}
	if err != nil {
		return err
	}
	if err := b.fault(fault.ExpireShards); err != nil {
		return err
	}
	c := &metadata.Forget{Stream: id}
	for _, sh := range shards {
		c.Shards = append(c.Shards, sh.ID.Index)
	}
	return b.commit(ctx, fault.ExpireRecorded, c)
}

// keyLife is how long a token key is the current one.
const keyLife = 24 * time.Hour

func (b *Broker) rotateKeys(ctx context.Context) {
	tick := time.NewTicker(keyLife)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if leader, _ := b.metaGroup().Leadership(); !leader {
			continue
		}
		if err := b.rotateKey(ctx); err != nil {
			b.log.Warn("cannot rotate the token signing key", "error", err)
		}
	}
}

func (b *Broker) rotateKey(ctx context.Context) error {
	c := &metadata.RotateKey{Key: stream.TokenKey{ID: b.meta.Keyring().Current.ID + 1}}
	if err := random(c.Key.Secret[:]); err != nil {
		return err
	}
	_, err := b.propose(ctx, c)
	return err
}
