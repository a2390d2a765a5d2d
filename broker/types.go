package broker

import "github.com/runnel-io/runnel/stream"

// Status is where a stream is in its life.
type Status = stream.Status

// Statuses, spelt as the API spells them.
const (
	StatusCreating = stream.StatusCreating
	StatusActive   = stream.StatusActive
	StatusUpdating = stream.StatusUpdating
	StatusDeleting = stream.StatusDeleting
)

// Modes: who counts the shards of a stream.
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

// ShardFilter is what ListShards lists.
type ShardFilter = stream.ShardFilter

// RetentionChange tells which direction of change the caller allows.
type RetentionChange = stream.RetentionChange

// Directions of SetRetention.
const (
	RetentionSet      = stream.RetentionSet
	RetentionIncrease = stream.RetentionIncrease
	RetentionDecrease = stream.RetentionDecrease
)

// PutRecord is one record to store. Data is neither modified nor kept.
type PutRecord = stream.PutRecord

// PutResult is what became of one record. If Err is nil it is stored, synced
// on a majority, at Sequence of Shard.
type PutResult = stream.PutResult

// FromKind is how a reader names the place where it begins.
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

// From is the place in a shard where a reader begins.
type From = stream.From

// ReadBlock is a block and the part of it that the reader gets: its records
// from First to Last.
type ReadBlock = stream.ReadBlock

// ChildShard is a shard that succeeds a closed one.
type ChildShard = stream.ChildShard

// Stamp is the public number of a record and the time of its arrival.
type Stamp = stream.Stamp

// ReadResult is the answer of Read. Its records alias memory shared with other
// readers and must not be modified.
type ReadResult = stream.ReadResult

// SubscriptionEvent is what a subscription has to say. Its records alias memory
// shared with other readers and must not be modified.
type SubscriptionEvent = stream.SubscriptionEvent

// ShardStats are the counters of one shard since the node started, but for
// gauges, which tell what is.
type ShardStats = stream.ShardStats
