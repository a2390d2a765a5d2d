package control

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/scaling"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// controlBytes is the disk space reserved for a control-plane change, including its entries in the
// data groups.
const controlBytes = 1 << 20

// Limits that hold while quotas are on.
const (
	maxCreating     = 5  // streams CREATING at once
	maxScalesPerDay = 10 // UpdateShardCount calls for one stream
)

func (svc *Service) limits() metadata.Limits {
	l := metadata.Limits{Shards: uint32(svc.cfg.ShardLimit)}
	if svc.cfg.Quotas {
		l.Creating, l.ScalesPerDay = maxCreating, maxScalesPerDay
		l.OnDemand, l.SwitchesPerDay, l.RekeysPerDay = MaxOnDemand, maxSwitchesPerDay, maxRekeysPerDay
		l.Consumers, l.ConsumersCommitted, l.ConsumersCreating = maxConsumers, maxConsumersCommitted, maxConsumersCreating
	}
	return l
}

// dueMs returns the earliest end of a lifecycle state that begins now.
func (svc *Service) dueMs() int64 {
	return svc.cluster.MetadataTimeMs() + svc.cfg.LifecycleDelay.Milliseconds()
}

// admit charges a change to its rate limit and checks that the disk has room for it.
func (svc *Service) admit(a metadata.Admission) error {
	if err := svc.rates.charge(a, svc.cluster.Now()); err != nil || a.WhenDiskFull {
		return err
	}
	if err := svc.cluster.Store().CheckWritable(controlBytes); err != nil {
		return stream.Wrap(stream.CodeDiskFull, err, "the disk is full")
	}
	return nil
}

// CreateStreamLocal is Broker.CreateStream on the metadata leader.
func (svc *Service) CreateStreamLocal(ctx context.Context, spec StreamSpec) error {
	name, shards, retentionHours := spec.Name, spec.Shards, spec.RetentionHours
	if err := stream.CheckFullName(name); err != nil {
		return err
	}
	if logstore.Managed(name) {
		return svc.createLogStore(ctx, spec)
	}
	if spec.OnDemand && shards == 0 {
		shards = max(scaling.Initial, svc.warmShards(spec.WarmMiBps, svc.warmStreams()+1))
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
	if err := svc.admit(OpCreateStream.admission(name)); err != nil {
		return err
	}
	if t := svc.meta.Topology(); !svc.cluster.Standalone() && !t.Formed {
		return stream.Errorf(stream.CodeUnavailable, "the cluster is forming: %d of %d nodes have joined", len(t.Nodes), t.Expect)
	}
	// Reject this early, because the log entry would grow with the number of shards.
	if svc.meta.ChargedShards()+shards > svc.cfg.ShardLimit {
		switch _, err := svc.streamAtLeader(ctx, name); {
		case err == nil:
			return svc.account.Exists(name)
		case stream.CodeOf(err) != stream.CodeNotFound:
			return err
		}
		if have := svc.meta.ChargedShards(); have+shards > svc.cfg.ShardLimit {
			return svc.account.ShardLimit(name, have, svc.cfg.ShardLimit, shards)
		}
	}
	groups, err := svc.place(svc.GroupsWithLeader(ctx), shards)
	if err != nil {
		return err
	}
	_, err = svc.propose(ctx, &metadata.CreateStream{
		Name: name, RetentionHours: uint32(retentionHours), Groups: groups, DueMs: svc.dueMs(), Limits: svc.limits(), Settings: spec.settings(),
	})
	return err
}

// createLogStore creates the one shard of a log group or video stream. The limits and delays of users' streams do not apply.
func (svc *Service) createLogStore(ctx context.Context, spec StreamSpec) error {
	if err := svc.admit(OpCreateStream.admission(spec.Name)); err != nil {
		return err
	}
	groups, err := svc.place(svc.GroupsWithLeader(ctx), 1)
	if err != nil {
		return err
	}
	_, err = svc.propose(ctx, &metadata.CreateStream{Name: spec.Name, RetentionHours: uint32(spec.RetentionHours), Groups: groups, Settings: spec.settings()})
	return err
}

// warmShards returns how many shards a stream gets for a warm throughput. All warm streams share at
// most half of the shard limit equally, which leaves the rest for real traffic.
func (svc *Service) warmShards(mibps, streams int) int {
	return min(mibps, svc.cfg.ShardLimit/2/max(streams, 1))
}

// warmStreams returns the number of streams with a warm throughput.
func (svc *Service) warmStreams() (n int) {
	svc.meta.All(func(s *metadata.Stream) bool {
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
		Compression: s.Compression,
	}
	if s.OnDemand {
		set.Mode = metadata.OnDemand
	}
	return set
}

// DeleteStreamLocal is Broker.DeleteStream on the metadata leader.
func (svc *Service) DeleteStreamLocal(ctx context.Context, name string, enforceConsumerDeletion bool) error {
	if err := svc.admit(OpDeleteStream.admission(name)); err != nil {
		return err
	}
	_, err := svc.propose(ctx, &metadata.DeleteStream{Name: name, EnforceConsumers: enforceConsumerDeletion, DueMs: svc.dueMs()})
	return err
}

// SplitShardLocal is Broker.SplitShard on the metadata leader.
func (svc *Service) SplitShardLocal(ctx context.Context, name, shard string, at stream.HashKey) error {
	if err := svc.admit(OpSplitShard.admission(name)); err != nil {
		return err
	}
	index, err := svc.shardIndex(name, shard)
	if err != nil {
		return err
	}
	half := metadata.Child{Parent: index, Adjacent: -1}
	halves := []metadata.Child{half, half}
	if err := svc.placeChildren(ctx, name, halves); err != nil {
		return err
	}
	_, err = svc.propose(ctx, &metadata.SplitShard{
		Name: name, Shard: index, At: at, Groups: [2]uint32{halves[0].Group, halves[1].Group}, DueMs: svc.dueMs(), Limits: svc.limits(),
	})
	return err
}

// MergeShardsLocal is Broker.MergeShards on the metadata leader.
func (svc *Service) MergeShardsLocal(ctx context.Context, name, shard, adjacent string) error {
	if err := svc.admit(OpMergeShards.admission(name)); err != nil {
		return err
	}
	index, err := svc.shardIndex(name, shard)
	if err != nil {
		return err
	}
	upper, err := svc.shardIndex(name, adjacent)
	if err != nil {
		return err
	}
	whole := []metadata.Child{{Parent: index, Adjacent: int64(upper)}}
	if err := svc.placeChildren(ctx, name, whole); err != nil {
		return err
	}
	_, err = svc.propose(ctx, &metadata.MergeShards{
		Name: name, Shard: index, Adjacent: upper, Group: whole[0].Group, DueMs: svc.dueMs(),
	})
	return err
}

// placeChildren is placeRound for a split or merge that a client requested.
func (svc *Service) placeChildren(ctx context.Context, name string, children []metadata.Child) error {
	s, err := svc.streamAtLeader(ctx, name)
	if err != nil {
		return err
	}
	return svc.placeRound(ctx, s, svc.GroupsWithLeader(ctx), children)
}

// streamAtLeader finds a stream after verifying leadership, because a deposed leader may miss a new
// stream or still have a deleted one.
func (svc *Service) streamAtLeader(ctx context.Context, name string) (*metadata.Stream, error) {
	if err := cluster.VerifyLeader(ctx, svc.cluster.Raft(raftlog.MetadataGroup)); err != nil {
		return nil, err
	}
	s, ok := svc.meta.Stream(name)
	if !ok {
		return nil, svc.account.NoStream(name)
	}
	return s, nil
}

func (svc *Service) shardIndex(name, shard string) (uint32, error) {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return 0, svc.account.NoShard(shard, name)
	}
	return index, nil
}

// UpdateShardCountLocal is Broker.UpdateShardCount on the metadata leader.
func (svc *Service) UpdateShardCountLocal(ctx context.Context, name string, target int) (current int, err error) {
	if target < 1 {
		return 0, stream.Errorf(stream.CodeValidation, "a stream needs at least one shard, not %d", target)
	}
	if err := svc.admit(OpUpdateShardCount.admission(name)); err != nil {
		return 0, err
	}
	answer, err := svc.propose(ctx, &metadata.UpdateShardCount{
		Name: name, Target: uint32(min(target, 1<<31)), DueMs: svc.dueMs(), Limits: svc.limits(),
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

// SetRetentionLocal is Broker.SetRetention on the metadata leader.
func (svc *Service) SetRetentionLocal(ctx context.Context, name string, hours int, dir stream.RetentionChange) error {
	if err := metadata.CheckRetention(hours); err != nil && !logstore.Managed(name) {
		return err
	}
	op := OpIncreaseRetention
	if dir == stream.RetentionDecrease {
		op = OpDecreaseRetention
	}
	if err := svc.admit(op.admission(name)); err != nil {
		return err
	}
	answer, err := svc.propose(ctx, &metadata.SetRetention{
		Name: name, Hours: uint32(hours), MayIncrease: dir != stream.RetentionDecrease, MayDecrease: dir != stream.RetentionIncrease, DueMs: svc.dueMs(),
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
	return svc.Await(ctx, a.Stream, func(s *metadata.Stream) bool {
		return s.Op == nil || s.Op.Kind != metadata.OpRetention || s.Op.Step == metadata.StepFinish
	})
}

// Await waits until done is true for the stream's published state, or the stream is deleted.
func (svc *Service) Await(ctx context.Context, id stream.StreamID, done func(*metadata.Stream) bool) error {
	for {
		s, ok := svc.meta.StreamByID(id)
		if !ok || done(s) {
			return nil
		}
		select {
		case <-s.Superseded():
		case <-ctx.Done():
			return stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "the request ended early; the change will still take effect")
		case <-svc.cluster.Context().Done():
			return stream.Errorf(stream.CodeUnknownOutcome, "the node is shutting down; the change will still take effect")
		}
	}
}

// StreamSpec describes a stream to create.
type StreamSpec struct {
	Name           string         `json:"Name"` // full name; see stream.Realm
	Shards         int            `json:"Shards"`
	RetentionHours int            `json:"RetentionHours"` // 0 = 24
	OnDemand       bool           `json:"OnDemand"`
	WarmMiBps      int            `json:"WarmMiBps"`    // on-demand only; 0 for none
	MaxRecordKiB   int            `json:"MaxRecordKiB"` // limit on a record's data plus key; 0 = 1024
	ScatterKeys    bool           `json:"ScatterKeys"`  // records go to any shard, whatever their key
	Tags           []metadata.Tag `json:"Tags"`

	Compression compression.Setting `json:"Compression,omitempty"`
}
