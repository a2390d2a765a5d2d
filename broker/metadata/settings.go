package metadata

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// Mode tells who counts a stream's shards.
type Mode uint8

// Modes of a stream.
const (
	Provisioned Mode = iota // its owner
	OnDemand                // the cluster, by the traffic
)

func (m Mode) String() string {
	if m == OnDemand {
		return "ON_DEMAND"
	}
	return "PROVISIONED"
}

// ShardMetrics are the metrics that a stream tells shard by shard, one bit each.
type ShardMetrics uint8

// The metrics, in the order in which the API lists them.
const (
	IncomingBytes ShardMetrics = 1 << iota
	IncomingRecords
	OutgoingBytes
	OutgoingRecords
	WriteThrottles
	ReadThrottles
	IteratorAge
	AllShardMetrics ShardMetrics = 1<<iota - 1
)

// MaxTags is how many tags a resource has at most.
const MaxTags = 50

// MaxWarmMiBps is the greatest throughput that a stream may be kept ready for: 10 GiB/s.
const MaxWarmMiBps = 10 << 10

// MaxPolicyBytes is how long a resource policy may be.
const MaxPolicyBytes = 20 << 10

// Tag is a label of a stream or consumer.
type Tag struct {
	Key   string `json:"Key"`
	Value string `json:"Value"`
}

// Settings are what is set about a stream beside its shards and retention. They are
// never changed, but replaced. Zero Settings are those of a stream about which nothing
// was said.
type Settings struct {
	Mode         Mode
	MaxRecordKiB uint32 // 0 = the default
	WarmMiBps    uint32 // that an on-demand stream is kept ready for, 0 = not set
	ScatterKeys  bool   // records go to any shard, whatever their key
	Metrics      ShardMetrics
	KeyID        string    // that new records are encrypted with, as its owner names it; "" = they are not
	DataKeys     []DataKey // by number; with the newest, new records are encrypted
	Tags         []Tag     // by key
	Policy       string    // JSON, "" for none
	SwitchedMs   []int64
	RekeyedMs    []int64 // when encryption was started
	// LastConsumerSec is the greatest creation second of a consumer that is no more:
	// one of the same name that comes after it gets another.
	LastConsumerSec int64
	Queues          uint32              // the number of queues on the stream; see SetQueue
	Compression     compression.Setting // as chosen; see Machine.Compression
	RestoredFrom    uint32              // identifies the backup and stream that this is a copy of, or 0
	// LastCoordinator is the highest data group that may coordinate the stream's consumer groups, or 0
	// for the founding groups. It never changes.
	LastCoordinator uint32
	Mirror          mirror.Role `json:",omitzero"`
	// Protected makes deleting the stream and shortening its retention fail.
	Protected bool `json:",omitzero"`
	Kept      Kept `json:",omitzero"`
	// NumberPrefix is as in stream.ShardInfo. It only rises, and a restored stream keeps it.
	NumberPrefix string `json:",omitzero"`
}

// newSettings are what a new stream begins with.
func newSettings(asked Settings) *Settings {
	return &Settings{
		Mode: asked.Mode, MaxRecordKiB: asked.MaxRecordKiB, WarmMiBps: asked.WarmMiBps, ScatterKeys: asked.ScatterKeys,
		Tags: withTags(nil, asked.Tags...), Compression: asked.Compression,
	}
}

// MaxRecordBytes bounds data and key of one record.
func (s *Settings) MaxRecordBytes() int {
	if s.MaxRecordKiB == 0 {
		return stream.DefaultMaxRecordBytes
	}
	return int(s.MaxRecordKiB) << 10
}

// withTags adds or overwrites tags.
func withTags(tags []Tag, more ...Tag) []Tag {
	out := slices.Clone(tags)
	for _, t := range more {
		i, found := slices.BinarySearchFunc(out, t.Key, func(t Tag, key string) int { return strings.Compare(t.Key, key) })
		if found {
			out[i] = t
		} else {
			out = slices.Insert(out, i, t)
		}
	}
	return out
}

func withoutTags(tags []Tag, keys []string) []Tag {
	return slices.DeleteFunc(slices.Clone(tags), func(t Tag) bool { return slices.Contains(keys, t.Key) })
}

// recent are the times within the last day.
func (m *Machine) recent(times []int64) []int64 {
	return slices.DeleteFunc(slices.Clone(times), func(ms int64) bool { return ms <= m.sys.timeMs-msPerDay })
}

// configure replaces the settings of a stream. One that is not UPDATING for it stays as
// it is.
func (m *Machine) configure(old *Stream, settings Settings) *Stream {
	s := old.clone()
	s.settings = &settings
	m.putSettings(s)
	return s
}

// update replaces the settings of a stream, which is UPDATING until its time has come.
func (m *Machine) update(old *Stream, settings Settings, dueMs int64) {
	s := m.configure(old, settings)
	s.Status = Updating
	s.Op = &Operation{Kind: OpConfigure, Step: StepFinish, DueMs: dueMs}
	m.endOrWait(s)
	m.put(old, s)
}

// checkNewSettings holds what a new stream is to be against the limits.
func (m *Machine) checkNewSettings(c *CreateStream) *stream.Error {
	set := &c.Settings
	switch {
	case set.Mode == OnDemand && c.Limits.OnDemand > 0 && m.onDemand >= int(c.Limits.OnDemand) && !stream.BehindDelivery(c.Name):
		return m.reject(c.Name).TooManyOnDemand(c.Limits.OnDemand)
	case set.Mode != OnDemand && set.ScatterKeys:
		return m.reject(c.Name).ScatterNeedsOnDemand()
	case set.Mode != OnDemand && set.WarmMiBps > 0:
		return m.reject(c.Name).WarmNeedsOnDemand()
	case set.WarmMiBps > 0 && !m.commitment.Holds(m.sys.timeMs):
		return m.reject(c.Name).WarmNeedsCommitment()
	case set.WarmMiBps > MaxWarmMiBps:
		return errTooWarm(set.WarmMiBps)
	case set.Compression.Check() != nil:
		return set.Compression.Check()
	case len(set.Tags) > MaxTags:
		return m.reject(c.Name).TooManyTags(MaxTags)
	}
	if set.MaxRecordKiB == 0 {
		return nil
	}
	return checkMaxRecord(set.MaxRecordKiB)
}

func errTooWarm(mibps uint32) *stream.Error {
	return stream.Errorf(stream.CodeValidation, "warm throughput must be at most %d MiB/s, not %d", MaxWarmMiBps, mibps)
}

func (m *Machine) setMode(c *SetMode) *stream.Error {
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	set := *old.settings
	switch {
	case c.WarmMiBps > 0 && c.Mode != OnDemand:
		return m.reject(c.Name).WarmNeedsOnDemand()
	case c.WarmMiBps > 0 && !m.commitment.Holds(m.sys.timeMs):
		return m.reject(c.Name).WarmNeedsCommitment()
	case c.WarmMiBps > MaxWarmMiBps:
		return errTooWarm(c.WarmMiBps)
	case c.Mode != OnDemand && set.Queues > 0:
		return m.cfg.Account.hasQueues(old.Name, old.settings.Queues)
	case c.Mode != OnDemand && set.ScatterKeys:
		return m.reject(c.Name).ScatterNeedsOnDemand()
	}
	if c.Mode != set.Mode {
		set.SwitchedMs = m.recent(set.SwitchedMs)
		switch {
		case c.Limits.SwitchesPerDay > 0 && len(set.SwitchedMs) >= int(c.Limits.SwitchesPerDay):
			return m.reject(c.Name).SwitchedTooOften(c.Limits.SwitchesPerDay)
		case c.Mode == OnDemand && c.Limits.OnDemand > 0 && m.onDemand >= int(c.Limits.OnDemand):
			return m.reject(c.Name).TooManyOnDemand(c.Limits.OnDemand)
		}
		if c.Limits.SwitchesPerDay > 0 {
			set.SwitchedMs = append(set.SwitchedMs, m.sys.timeMs)
		}
		set.Mode = c.Mode
	}
	set.WarmMiBps = c.WarmMiBps
	m.update(old, set, c.DueMs)
	return nil
}

func (m *Machine) setWarmThroughput(c *SetWarmThroughput) *stream.Error {
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	set := *old.settings
	switch {
	case set.Mode != OnDemand:
		return m.reject(c.Name).WarmNeedsOnDemand()
	case !m.commitment.Holds(m.sys.timeMs):
		return m.reject(c.Name).WarmNeedsCommitment()
	case c.MiBps > MaxWarmMiBps:
		return errTooWarm(c.MiBps)
	}
	set.WarmMiBps = c.MiBps
	m.update(old, set, c.DueMs)
	return nil
}

// setEncryption has no effect on records that are there.
func (m *Machine) setEncryption(c *SetEncryption) *stream.Error {
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	set := *old.settings
	switch {
	case c.On && (old.ID != c.Stream || len(c.Wrapped) == 0):
		return stream.Errorf(stream.CodeUnavailable, "stream %s was deleted and recreated during the request; retry", m.cfg.Account.Realm().Shown(c.Name))
	case c.KeyID == "":
		return stream.Errorf(stream.CodeInvalidArgument, "KeyId must be provided.")
	case !c.On && set.KeyID == "":
		return nil // it has ended
	case !c.On && set.KeyID != c.KeyID:
		return m.reject(c.Name).OtherKey(c.KeyID)
	}
	if c.On {
		set.RekeyedMs = m.recent(set.RekeyedMs)
		if c.Limits.RekeysPerDay > 0 {
			if len(set.RekeyedMs) >= int(c.Limits.RekeysPerDay) {
				return m.reject(c.Name).RekeyedTooOften(c.Limits.RekeysPerDay)
			}
			set.RekeyedMs = append(set.RekeyedMs, m.sys.timeMs)
		}
	}
	op := &Operation{Kind: OpUnseal, Step: StepData, DueMs: c.DueMs}
	if c.On {
		op.Kind = OpSeal
		if set.KeyID == "" && set.Compression != compression.None {
			set.Compression = compression.Default // a choice made for plain records must not weaken encryption
		}
		set.KeyID = c.KeyID
		if set.DataKeys = m.withDataKey(old, c.Wrapped); len(set.DataKeys) > maxDataKeys {
			return m.reject(c.Name).TooManyDataKeys(maxDataKeys)
		}
	}
	s := m.configure(old, set)
	s.Status, s.Op = Updating, op
	m.put(old, s)
	return nil
}

// setDistribution takes effect at once.
func (m *Machine) setDistribution(c *SetDistribution) *stream.Error {
	old, err := m.byName(c.Name)
	if err != nil {
		return err
	}
	switch {
	case old.Status != Active && old.Status != Updating:
		return m.cfg.Account.NotActive(c.Name, old.Status)
	case c.Scatter && old.settings.Mode != OnDemand:
		return m.reject(c.Name).ScatterNeedsOnDemand()
	}
	set := *old.settings
	set.ScatterKeys = c.Scatter
	m.put(old, m.configure(old, set))
	return nil
}

// MetricsAnswer is the answer of SetMonitoring: what is told before and after.
type MetricsAnswer struct {
	Before ShardMetrics `json:"Before"`
	After  ShardMetrics `json:"After"`
}

func (m *Machine) setMonitoring(c *SetMonitoring, answer *any) *stream.Error {
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	set := *old.settings
	before := set.Metrics
	if c.Enable {
		set.Metrics |= c.Metrics
	} else {
		set.Metrics &^= c.Metrics
	}
	*answer = &MetricsAnswer{before, set.Metrics}
	if set.Metrics == before {
		return nil
	}
	m.update(old, set, c.DueMs)
	return nil
}

func (m *Machine) setPolicy(c *SetPolicy) *stream.Error {
	if len(c.Policy) > MaxPolicyBytes {
		return stream.Errorf(stream.CodeInvalidArgument, "a resource policy is limited to %d bytes", MaxPolicyBytes)
	}
	old, err := m.byName(c.Resource.Stream)
	if err != nil {
		return err
	}
	if c.Resource.Consumer == "" {
		set := *old.settings
		set.Policy = c.Policy
		m.put(old, m.configure(old, set))
		return nil
	}
	consumer, err := m.activeConsumer(old, c.Resource)
	if err != nil {
		return err
	}
	consumer.Policy = c.Policy
	m.replaceConsumer(old, consumer)
	return nil
}

func (m *Machine) tag(c *SetTags) *stream.Error {
	old, err := m.byName(c.Resource.Stream)
	if err != nil {
		return err
	}
	if old.Status == Deleting {
		return m.cfg.Account.NotActive(old.Name, old.Status)
	}
	if c.Resource.Consumer == "" {
		set := *old.settings
		set.Tags = withTags(withoutTags(set.Tags, c.Remove), c.Set...)
		if len(set.Tags) > MaxTags {
			return m.reject(old.Name).TooManyTags(MaxTags)
		}
		m.put(old, m.configure(old, set))
		return nil
	}
	consumer, err := m.knownConsumer(old, c.Resource)
	if err != nil {
		return err
	}
	consumer.Tags = withTags(withoutTags(consumer.Tags, c.Remove), c.Set...)
	if len(consumer.Tags) > MaxTags {
		return m.reject(old.Name).TooManyTags(MaxTags)
	}
	m.replaceConsumer(old, consumer)
	return nil
}
