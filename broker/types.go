package broker

import "github.com/runnel-io/runnel/stream"

// Status is the lifecycle state of a stream.
type Status = stream.Status

// Stream statuses, as the Kinesis API spells them.
const (
	StatusCreating = stream.StatusCreating
	StatusActive   = stream.StatusActive
	StatusUpdating = stream.StatusUpdating
	StatusDeleting = stream.StatusDeleting
)

// Capacity modes, which determine who chooses the number of shards.
const (
	ModeProvisioned = stream.ModeProvisioned
	ModeOnDemand    = stream.ModeOnDemand
)

// StreamInfo describes a stream at one moment.
type StreamInfo = stream.StreamInfo

// ShardInfo describes a shard at one moment.
type ShardInfo = stream.ShardInfo

// FilterKind chooses what ListShards lists.
type FilterKind = stream.FilterKind

// Filters of ListShards. The three At filters list shards that tile the hash space.
const (
	FilterNone            = stream.FilterNone
	FilterAfterShard      = stream.FilterAfterShard
	FilterAtTrimHorizon   = stream.FilterAtTrimHorizon
	FilterFromTrimHorizon = stream.FilterFromTrimHorizon
	FilterAtLatest        = stream.FilterAtLatest
	FilterAtTimestamp     = stream.FilterAtTimestamp
	FilterFromTimestamp   = stream.FilterFromTimestamp
)

// ShardFilter selects the shards that ListShards returns.
type ShardFilter = stream.ShardFilter

// RetentionChange is the direction in which the caller allows the retention to change.
type RetentionChange = stream.RetentionChange

// Directions of SetRetention.
const (
	RetentionSet      = stream.RetentionSet
	RetentionIncrease = stream.RetentionIncrease
	RetentionDecrease = stream.RetentionDecrease
)

// PutRecord is one record to store. Data is neither modified nor kept.
type PutRecord = stream.PutRecord

// PutResult is the outcome for one record. If Err is nil, the record is synced on a majority, at
// Sequence in Shard.
type PutResult = stream.PutResult

// FromKind is the way in which a reader specifies its starting position.
type FromKind = stream.FromKind

// The kinds of places.
const (
	AtSequence    = stream.AtSequence
	AfterSequence = stream.AfterSequence
	TrimHorizon   = stream.TrimHorizon
	Latest        = stream.Latest
	AtTimestamp   = stream.AtTimestamp
	AtPosition    = stream.AtPosition
)

// From is a reader's starting position in a shard.
type From = stream.From

// ReadBlock is a block and the part of it that the reader gets: its records
// from First to Last.
type ReadBlock = stream.ReadBlock

// ChildShard is a shard that succeeds a closed one.
type ChildShard = stream.ChildShard

// Stamp is a record's sequence number and arrival time.
type Stamp = stream.Stamp

// ReadResult is the result of a read. Its records alias memory shared with other readers and must not
// be modified.
type ReadResult = stream.ReadResult

// SubscriptionEvent is one event of a subscription. Its records alias memory shared with other readers
// and must not be modified.
type SubscriptionEvent = stream.SubscriptionEvent

// ShardStats holds a shard's gauges, and its counters since the node started.
type ShardStats = stream.ShardStats
