package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/control"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// SetStreamMode switches between provisioned and on-demand mode, without changing the shards. It
// returns when the stream is UPDATING.
func (b *Broker) SetStreamMode(ctx context.Context, name string, onDemand bool, warmMiBps int) error {
	c := &metadata.SetMode{Name: name, WarmMiBps: uint32(max(warmMiBps, 0))}
	if onDemand {
		c.Mode = metadata.OnDemand
	}
	_, err := b.control.ProposeSetting(ctx, c)
	return err
}

// SetMaxRecordSize sets how large a record may be, data and key together. It returns when
// the stream is UPDATING.
func (b *Broker) SetMaxRecordSize(ctx context.Context, name string, kib int) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetMaxRecordSize{Name: name, KiB: uint32(max(kib, 0))})
	return err
}

// SetWarmThroughput sets the throughput that an on-demand stream keeps shards ready for. It returns
// when the stream is UPDATING.
func (b *Broker) SetWarmThroughput(ctx context.Context, name string, mibps int) (StreamInfo, error) {
	if _, err := b.control.ProposeSetting(ctx, &metadata.SetWarmThroughput{Name: name, MiBps: uint32(max(mibps, 0))}); err != nil {
		return StreamInfo{}, err
	}
	info, err := b.Lookup(name)
	info.WarmMiBps = max(mibps, 0) // this node may not have applied the change yet
	return info, err
}

// SetDistribution sets whether an on-demand stream routes records by partition key or, with scatter,
// to any shard. It takes effect at once.
func (b *Broker) SetDistribution(ctx context.Context, name string, scatter bool) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetDistribution{Name: name, Scatter: scatter})
	return err
}

// SetMonitoring enables or disables shard-level metrics, and returns those enabled before and after.
func (b *Broker) SetMonitoring(ctx context.Context, name string, enable bool, metrics []string) (before, after []string, err error) {
	bits, err := control.MetricBits(metrics)
	if err != nil {
		return nil, nil, err
	}
	a, err := b.control.ProposeSetting(ctx, &metadata.SetMonitoring{Name: name, Enable: enable, Metrics: bits})
	if err != nil {
		return nil, nil, err
	}
	if a.Metrics == nil {
		return nil, nil, stream.Errorf(stream.CodeInternal, "the monitoring change returned no result")
	}
	return control.MetricNames(a.Metrics.Before), control.MetricNames(a.Metrics.After), nil
}

// StartEncryption encrypts new records with a key. It returns when that applies to every shard.
func (b *Broker) StartEncryption(ctx context.Context, name, keyID string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetEncryption{Name: name, On: true, KeyID: keyID})
	return err
}

// StopEncryption stops encrypting new records. keyID must be the key in use.
func (b *Broker) StopEncryption(ctx context.Context, name, keyID string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetEncryption{Name: name, KeyID: keyID})
	return err
}

// Tag is a label of a stream or consumer.
type Tag = metadata.Tag

// Resource is a stream or one of its consumers.
type Resource = metadata.Resource

// ChangeTags removes tags of a resource, and then sets others.
func (b *Broker) ChangeTags(ctx context.Context, r Resource, set []Tag, remove []string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetTags{Resource: r, Set: set, Remove: remove})
	return err
}

// SetPolicy replaces the policy of a resource; "" removes it.
func (b *Broker) SetPolicy(ctx context.Context, r Resource, policy string) error {
	_, err := b.control.ProposeSetting(ctx, &metadata.SetPolicy{Resource: r, Policy: policy})
	return err
}

// Tags returns a resource's tags, ordered by key.
func (b *Broker) Tags(ctx context.Context, r Resource) ([]Tag, error) {
	return b.tags(ctx, control.OpListResourceTags, r)
}

// StreamTags is Tags for a stream, with a separate rate limit.
func (b *Broker) StreamTags(ctx context.Context, name string) ([]Tag, error) {
	return b.tags(ctx, control.OpListStreamTags, Resource{Stream: name})
}

func (b *Broker) tags(ctx context.Context, op control.Op, r Resource) ([]Tag, error) {
	s, c, err := b.resource(ctx, op, r)
	switch {
	case err != nil:
		return nil, err
	case c != nil:
		return c.Tags, nil
	}
	return s.Settings().Tags, nil
}

// Policy returns a resource's policy, or "".
func (b *Broker) Policy(ctx context.Context, r Resource) (string, error) {
	s, c, err := b.resource(ctx, control.OpGetPolicy, r)
	switch {
	case err != nil:
		return "", err
	case c != nil:
		return c.Policy, nil
	}
	return s.Settings().Policy, nil
}

// ResourcePolicy returns a resource's policy from this node's metadata, or "" if it has none or does
// not exist.
func (b *Broker) ResourcePolicy(r Resource) string {
	s, ok := b.meta.Stream(r.Stream)
	if !ok {
		return ""
	}
	if r.Consumer == "" {
		return s.Settings().Policy
	}
	if c, ok := s.Consumer(r.Consumer, r.CreatedSec, b.cluster.MetadataTimeMs()); ok {
		return c.Policy
	}
	return ""
}

// resource finds a resource in up-to-date metadata. c is nil for a stream.
func (b *Broker) resource(ctx context.Context, op control.Op, r Resource) (s *metadata.Stream, c *metadata.Consumer, err error) {
	if err := b.control.ChargeRead(ctx, op, r.Stream); err != nil {
		return nil, nil, err
	}
	s, ok := b.meta.Stream(r.Stream)
	if !ok {
		return nil, nil, b.account.NoStream(r.Stream)
	}
	if r.Consumer == "" {
		return s, nil, nil
	}
	if c, ok = s.Consumer(r.Consumer, r.CreatedSec, b.cluster.MetadataTimeMs()); !ok {
		return nil, nil, b.account.NoConsumer(r.Consumer, r.Stream)
	}
	return s, c, nil
}

// Commitment is the account's minimum throughput billing commitment. It enables warm throughput and
// more consumers.
type Commitment struct {
	StartedMs     int64 // 0: it was never made
	EndsMs        int64 // 0: it goes on
	EarliestEndMs int64
	Holds         bool
}

func (b *Broker) commitment(c metadata.Commitment) Commitment {
	return Commitment{StartedMs: c.StartedMs, EndsMs: c.EndsMs, EarliestEndMs: c.EarliestEndMs(), Holds: c.Holds(b.cluster.MetadataTimeMs())}
}

// Commitment returns the cluster's commitment, which applies to all accounts. by is the caller's
// realm.
func (b *Broker) Commitment(ctx context.Context, by stream.Realm) (Commitment, error) {
	if err := b.control.ChargeRead(ctx, control.OpGetCommitment, b.control.AccountKey(by)); err != nil {
		return Commitment{}, err
	}
	return b.commitment(b.meta.Commitment()), nil
}

// SetCommitment starts the cluster's commitment, or ends it at the earliest allowed time.
func (b *Broker) SetCommitment(ctx context.Context, on bool) (Commitment, error) {
	a, err := b.control.ProposeSetting(ctx, &metadata.SetCommitment{On: on})
	if err != nil {
		return Commitment{}, err
	}
	if a.Commitment == nil {
		return Commitment{}, stream.Errorf(stream.CodeInternal, "the commitment change returned no result")
	}
	return b.commitment(*a.Commitment), nil
}

// AccountLimits holds an account's limits and its current usage.
type AccountLimits struct{ ShardLimit, OpenShards, OnDemandStreams, OnDemandLimit, Channels, ChannelLimit int }

// Limits returns the limits and usage of all accounts together. by is the caller's realm.
func (b *Broker) Limits(ctx context.Context, by stream.Realm) (AccountLimits, error) {
	if err := b.control.ChargeRead(ctx, control.OpDescribeLimits, b.control.AccountKey(by)); err != nil {
		return AccountLimits{}, err
	}
	return AccountLimits{
		ShardLimit: b.cfg.ShardLimit, OpenShards: b.meta.ChargedShards(),
		OnDemandStreams: b.meta.OnDemandStreams(), OnDemandLimit: control.MaxOnDemand,
		Channels: b.control.Channels(""), ChannelLimit: maxDeliveries,
	}, nil
}
