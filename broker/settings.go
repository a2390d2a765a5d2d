package broker

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Limits that hold while quotas are on.
const (
	maxOnDemand           = 50 // on-demand streams of the account
	maxSwitchesPerDay     = 2  // of one stream's mode
	maxRekeysPerDay       = 25 // of one stream
	maxConsumers          = 20 // of one stream
	maxConsumersCommitted = 50
	maxConsumersCreating  = 5
)

// settingOp is the rate that a setting is charged to, and the stream that it is about.
func settingOp(c metadata.Setting) (op controlOp, name string, err error) {
	switch c := c.(type) {
	case *metadata.SetMode:
		return opSetMode, c.Name, nil
	case *metadata.SetMaxRecordSize:
		return opSetMaxRecordSize, c.Name, nil
	case *metadata.SetWarmThroughput:
		return opSetWarmThroughput, c.Name, nil
	case *metadata.SetDistribution:
		return opSetDistribution, c.Name, nil
	case *metadata.SetMonitoring:
		return opSetMonitoring, c.Name, nil
	case *metadata.SetEncryption:
		return opSetEncryption, c.Name, nil
	case *metadata.SetPolicy:
		return opSetPolicy, c.Resource.Stream, nil
	case *metadata.SetTags:
		if len(c.Set) == 0 {
			return opUntagResource, c.Resource.Stream, nil
		}
		return opTagResource, c.Resource.Stream, nil
	case *metadata.RegisterConsumer:
		return opRegisterConsumer, c.Stream, nil
	case *metadata.DeregisterConsumer:
		return opDeregisterConsumer, c.Resource.Stream, nil
	case *metadata.SetCommitment:
		return opSetCommitment, "", nil
	case *metadata.ChangeKey:
		if c.Change != metadata.EnableKey {
			return opLockOutKey, "", nil
		}
		return opSetKey, "", nil
	case *metadata.AddKey:
		return opSetKey, "", nil
	}
	return deliveryOp(c)
}

func deliveryOp(c metadata.Setting) (op controlOp, name string, err error) {
	switch c := c.(type) {
	case *metadata.CreateDelivery:
		return opCreateDelivery, c.Delivery.Name, nil
	case *metadata.UpdateDelivery:
		return opUpdateDelivery, c.Name, nil
	case *metadata.MoveDelivery:
		return opDeleteDelivery, c.Name, nil
	case *metadata.TagDelivery:
		return opTagDelivery, c.Name, nil
	case *metadata.SetDocument:
		return opSetDocument, "", nil
	}
	return 0, "", stream.Errorf(stream.CodeInternal, "%T is not a setting", c)
}

// settled is what a change of a setting is answered with, if anything.
type settled struct {
	Metrics    *metadata.MetricsAnswer
	Consumer   *metadata.Consumer
	Commitment *metadata.Commitment
}

// settle has the leader of the metadata change a setting.
func (b *Broker) settle(ctx context.Context, c metadata.Setting) (settled, error) {
	a, err := changeMeta(ctx, b, callSettle, metadata.Encode(c, 0), b.Local().settleHere)
	if err == nil {
		b.awaitChange(ctx, c) // changeMeta sees only the encoded setting
	}
	return a, err
}

func (b Local) settleHere(ctx context.Context, command []byte) (settled, error) {
	return b.settleAs(ctx, command, settingOp)
}

// settleAs changes a setting that is charged to the rate that charged tells.
func (b Local) settleAs(ctx context.Context, command []byte, charged func(metadata.Setting) (controlOp, string, error)) (settled, error) {
	decoded, _, err := metadata.Decode(command)
	if err != nil {
		return settled{}, stream.Wrap(stream.CodeInvalidArgument, err, "decode the setting")
	}
	c, ok := decoded.(metadata.Setting)
	if !ok {
		return settled{}, stream.Errorf(stream.CodeInvalidArgument, "%T is not a setting", decoded)
	}
	op, name, err := charged(c)
	if err != nil {
		return settled{}, err
	}
	if err := b.admit(op, name); err != nil {
		return settled{}, err
	}
	c.Bound(b.dueMs(), b.limits())
	if e, ok := c.(*metadata.SetEncryption); ok && e.On {
		if err := b.addDataKey(ctx, e); err != nil {
			return settled{}, err
		}
	}
	answer, err := b.propose(ctx, c)
	if e, ok := c.(*metadata.SetEncryption); ok && err == nil {
		err = b.untilSealing(ctx, e.Name)
	}
	if err != nil {
		return settled{}, err
	}
	switch a := answer.(type) {
	case nil:
		return settled{}, nil
	case *metadata.MetricsAnswer:
		return settled{Metrics: a}, nil
	case *metadata.Consumer:
		return settled{Consumer: a}, nil
	case *metadata.Commitment:
		return settled{Commitment: a}, nil
	}
	return settled{}, stream.Errorf(stream.CodeInternal, "request %T got unexpected response %T", c, answer)
}

// SetStreamMode changes who counts a stream's shards, which stay as they are. It returns
// when the stream is UPDATING.
func (b *Broker) SetStreamMode(ctx context.Context, name string, onDemand bool, warmMiBps int) error {
	c := &metadata.SetMode{Name: name, WarmMiBps: uint32(max(warmMiBps, 0))}
	if onDemand {
		c.Mode = metadata.OnDemand
	}
	_, err := b.settle(ctx, c)
	return err
}

// SetMaxRecordSize sets how large a record may be, data and key together. It returns when
// the stream is UPDATING.
func (b *Broker) SetMaxRecordSize(ctx context.Context, name string, kib int) error {
	_, err := b.settle(ctx, &metadata.SetMaxRecordSize{Name: name, KiB: uint32(max(kib, 0))})
	return err
}

// SetWarmThroughput sets for how much traffic an on-demand stream is kept ready. It
// returns when the stream is UPDATING.
func (b *Broker) SetWarmThroughput(ctx context.Context, name string, mibps int) (StreamInfo, error) {
	if _, err := b.settle(ctx, &metadata.SetWarmThroughput{Name: name, MiBps: uint32(max(mibps, 0))}); err != nil {
		return StreamInfo{}, err
	}
	return b.Lookup(name)
}

// SetDistribution chooses who places the records of an on-demand stream: their keys, or,
// with scatter, the cluster. It takes effect at once.
func (b *Broker) SetDistribution(ctx context.Context, name string, scatter bool) error {
	_, err := b.settle(ctx, &metadata.SetDistribution{Name: name, Scatter: scatter})
	return err
}

// AllShardMetrics stands for every shard-level metric.
const AllShardMetrics = "ALL"

// shardMetrics are the names of the shard-level metrics, in the order of their bits.
var shardMetrics = []string{
	"IncomingBytes", "IncomingRecords", "OutgoingBytes", "OutgoingRecords",
	"WriteProvisionedThroughputExceeded", "ReadProvisionedThroughputExceeded", "IteratorAgeMilliseconds",
}

func metricNames(m metadata.ShardMetrics) []string {
	names := []string{}
	for i, name := range shardMetrics {
		if m&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func metricBits(names []string) (m metadata.ShardMetrics, err error) {
next:
	for _, name := range names {
		if name == AllShardMetrics {
			m = metadata.AllShardMetrics
			continue
		}
		for i, known := range shardMetrics {
			if name == known {
				m |= 1 << i
				continue next
			}
		}
		return 0, stream.Errorf(stream.CodeValidation, "unknown shard-level metric %.128q", name)
	}
	return m, nil
}

// SetMonitoring adds shard-level metrics of a stream or takes them away, and tells which
// there were and which there are to be.
func (b *Broker) SetMonitoring(ctx context.Context, name string, enable bool, metrics []string) (before, after []string, err error) {
	bits, err := metricBits(metrics)
	if err != nil {
		return nil, nil, err
	}
	a, err := b.settle(ctx, &metadata.SetMonitoring{Name: name, Enable: enable, Metrics: bits})
	if err != nil {
		return nil, nil, err
	}
	if a.Metrics == nil {
		return nil, nil, stream.Errorf(stream.CodeInternal, "the monitoring change returned no result")
	}
	return metricNames(a.Metrics.Before), metricNames(a.Metrics.After), nil
}

// StartEncryption has new records encrypted with a key. It returns when that holds for
// every shard.
func (b *Broker) StartEncryption(ctx context.Context, name, keyID string) error {
	_, err := b.settle(ctx, &metadata.SetEncryption{Name: name, On: true, KeyID: keyID})
	return err
}

// StopEncryption leaves new records as they come. keyID is the key in use.
func (b *Broker) StopEncryption(ctx context.Context, name, keyID string) error {
	_, err := b.settle(ctx, &metadata.SetEncryption{Name: name, KeyID: keyID})
	return err
}

// Tag is a label of a stream or consumer.
type Tag = metadata.Tag

// Resource is a stream or one of its consumers.
type Resource = metadata.Resource

// ChangeTags removes tags of a resource, and then sets others.
func (b *Broker) ChangeTags(ctx context.Context, r Resource, set []Tag, remove []string) error {
	_, err := b.settle(ctx, &metadata.SetTags{Resource: r, Set: set, Remove: remove})
	return err
}

// ChangeStreamTags is ChangeTags for a stream, by operations that have rates of their own.
func (b *Broker) ChangeStreamTags(ctx context.Context, name string, set []Tag, remove []string) error {
	c := &metadata.SetTags{Resource: Resource{Stream: name}, Set: set, Remove: remove}
	_, err := changeMeta(ctx, b, callTagStream, metadata.Encode(c, 0), b.Local().tagStreamHere)
	return err
}

func (b Local) tagStreamHere(ctx context.Context, command []byte) (settled, error) {
	return b.settleAs(ctx, command, func(c metadata.Setting) (controlOp, string, error) {
		t, ok := c.(*metadata.SetTags)
		switch {
		case !ok:
			return 0, "", stream.Errorf(stream.CodeInvalidArgument, "%T is not a stream tagging command", c)
		case len(t.Set) == 0:
			return opRemoveStreamTags, t.Resource.Stream, nil
		}
		return opAddStreamTags, t.Resource.Stream, nil
	})
}

// SetPolicy replaces the policy of a resource; "" removes it.
func (b *Broker) SetPolicy(ctx context.Context, r Resource, policy string) error {
	_, err := b.settle(ctx, &metadata.SetPolicy{Resource: r, Policy: policy})
	return err
}

// Tags are the labels of a resource, by key.
func (b *Broker) Tags(ctx context.Context, r Resource) ([]Tag, error) {
	return b.tags(ctx, opListResourceTags, r)
}

// StreamTags is Tags for a stream, by an operation that has a rate of its own.
func (b *Broker) StreamTags(ctx context.Context, name string) ([]Tag, error) {
	return b.tags(ctx, opListStreamTags, Resource{Stream: name})
}

func (b *Broker) tags(ctx context.Context, op controlOp, r Resource) ([]Tag, error) {
	s, c, err := b.resource(ctx, op, r)
	switch {
	case err != nil:
		return nil, err
	case c != nil:
		return c.Tags, nil
	}
	return s.Settings().Tags, nil
}

// Policy is the policy of a resource, "" if it has none.
func (b *Broker) Policy(ctx context.Context, r Resource) (string, error) {
	s, c, err := b.resource(ctx, opGetPolicy, r)
	switch {
	case err != nil:
		return "", err
	case c != nil:
		return c.Policy, nil
	}
	return s.Settings().Policy, nil
}

// ResourcePolicy is the policy of a resource as this node knows it, "" if there is none
// or no such resource.
func (b *Broker) ResourcePolicy(r Resource) string {
	s, ok := b.meta.Stream(r.Stream)
	if !ok {
		return ""
	}
	if r.Consumer == "" {
		return s.Settings().Policy
	}
	if c, ok := s.Consumer(r.Consumer, r.CreatedSec, b.metaMs()); ok {
		return c.Policy
	}
	return ""
}

// resource finds a resource as the leader of the metadata knows it; c is nil for a stream.
func (b *Broker) resource(ctx context.Context, op controlOp, r Resource) (s *metadata.Stream, c *metadata.Consumer, err error) {
	if err := b.look(ctx, op, r.Stream); err != nil {
		return nil, nil, err
	}
	s, ok := b.meta.Stream(r.Stream)
	if !ok {
		return nil, nil, b.account.NoStream(r.Stream)
	}
	if r.Consumer == "" {
		return s, nil, nil
	}
	if c, ok = s.Consumer(r.Consumer, r.CreatedSec, b.metaMs()); !ok {
		return nil, nil, b.account.NoConsumer(r.Consumer, r.Stream)
	}
	return s, c, nil
}

// lookCall is a question that is charged to a rate.
type lookCall struct {
	Op   controlOp
	Name string
}

// look charges a question to its rate and returns when this node knows the metadata as
// its leader knew it at the time of the call. Without a leader for a while it is what
// this node knows.
func (b *Broker) look(ctx context.Context, op controlOp, name string) error {
	index, err := atMeta(ctx, b, callLook, lookCall{op, name}, b.Local().lookHere)
	if b.leaderless(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return b.catchUp(ctx, index)
}

func (b Local) lookHere(ctx context.Context, c lookCall) (uint64, error) {
	if int(c.Op) >= len(controlLimits) {
		return 0, stream.Errorf(stream.CodeInvalidArgument, "unknown operation %d", c.Op)
	}
	if err := b.rates.charge(c.Op, c.Name, b.cfg.Now()); err != nil {
		return 0, err
	}
	return b.index(ctx, nothing{})
}

// Commitment is the account's promise to pay for a least throughput. It unlocks warm
// throughput and more consumers.
type Commitment struct {
	StartedMs     int64 // 0: it was never made
	EndsMs        int64 // 0: it goes on
	EarliestEndMs int64
	Holds         bool
}

func (b *Broker) commitment(c metadata.Commitment) Commitment {
	return Commitment{StartedMs: c.StartedMs, EndsMs: c.EndsMs, EarliestEndMs: c.EarliestEndMs(), Holds: c.Holds(b.metaMs())}
}

// wholeAccount is what a call about a realm is charged to. The zero Realm is the cluster's own.
func (b *Broker) wholeAccount(of stream.Realm) string {
	if of == (stream.Realm{}) {
		return ""
	}
	return b.account.Realm().Full(of, "")
}

// Commitment tells about the cluster's commitment, which is that of its own account and holds
// for all. by is who asks.
func (b *Broker) Commitment(ctx context.Context, by stream.Realm) (Commitment, error) {
	if err := b.look(ctx, opGetCommitment, b.wholeAccount(by)); err != nil {
		return Commitment{}, err
	}
	return b.commitment(b.meta.Commitment()), nil
}

// SetCommitment makes the cluster's commitment, or ends it as early as it may end.
func (b *Broker) SetCommitment(ctx context.Context, on bool) (Commitment, error) {
	a, err := b.settle(ctx, &metadata.SetCommitment{On: on})
	if err != nil {
		return Commitment{}, err
	}
	if a.Commitment == nil {
		return Commitment{}, stream.Errorf(stream.CodeInternal, "the commitment change returned no result")
	}
	return b.commitment(*a.Commitment), nil
}

// AccountLimits are what the account may have and has.
type AccountLimits struct{ ShardLimit, OpenShards, OnDemandStreams, OnDemandLimit, Channels, ChannelLimit int }

// Limits tells the limits of all accounts together. by is who asks.
func (b *Broker) Limits(ctx context.Context, by stream.Realm) (AccountLimits, error) {
	if err := b.look(ctx, opDescribeLimits, b.wholeAccount(by)); err != nil {
		return AccountLimits{}, err
	}
	return AccountLimits{
		ShardLimit: b.cfg.ShardLimit, OpenShards: b.meta.ChargedShards(),
		OnDemandStreams: b.meta.OnDemandStreams(), OnDemandLimit: maxOnDemand,
		Channels: b.channels(""), ChannelLimit: maxDeliveries,
	}, nil
}

// catchUp returns when this node has applied the metadata up to an index.
func (b *Broker) catchUp(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	for b.metaGroup().Applied() < index {
		select {
		case <-time.After(freshenEvery):
		case <-ctx.Done():
			return errNotFresh
		}
	}
	return nil
}
