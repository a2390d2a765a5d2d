package client

import (
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Status is the lifecycle state of a stream.
type Status string

// The stream statuses. A stream accepts reads and writes while it is ACTIVE or UPDATING.
const (
	StatusCreating Status = "CREATING"
	StatusActive   Status = "ACTIVE"
	StatusUpdating Status = "UPDATING"
	StatusDeleting Status = "DELETING"
)

// Mode is the capacity mode of a stream.
type Mode string

// The capacity modes.
const (
	Provisioned Mode = "PROVISIONED" // you set the shard count
	OnDemand    Mode = "ON_DEMAND"   // the cluster scales the shard count with traffic
)

// StreamSpec describes a stream to create. The zero value is a provisioned stream with one shard
// and 24 hours of retention.
type StreamSpec struct {
	Shards         int  // 0 means 1; must be 0 for an on-demand stream
	RetentionHours int  // 0 means 24
	Mode           Mode // "" means Provisioned
	MaxRecordKiB   int  // maximum size of a record's data and key, 1,024 to 10,240; 0 means 1,024
	WarmMiBps      int  // on-demand only: write throughput to keep capacity ready for; 0 for none
	AutoKeys       bool // on-demand only: spread records evenly across shards, ignoring partition keys

	Compression Compression // see Client.SetCompression; older servers ignore it
}

// StreamInfo describes a stream.
type StreamInfo struct {
	ID             stream.StreamID
	Name           string
	ARN            string
	Status         Status
	Mode           Mode
	Created        time.Time
	RetentionHours int
	OpenShards     int
	MaxRecordBytes int  // maximum size of a record's data and key
	WarmMiBps      int  // see Client.SetWarmThroughput
	AutoKeys       bool // see Client.SetAutoKeys
	Stale          bool // the responding node had no leader, so this may be out of date
	Protected      bool // see Client.SetProtected
}

// ShardInfo describes a shard.
type ShardInfo struct {
	ID             string // for example shardId-000000000007
	Index          uint32
	Range          stream.HashRange
	Start          stream.Sequence
	End            stream.Sequence // ending sequence number; set only if Closed
	Closed         bool
	Parent         string // "" if none
	AdjacentParent string // "" if none
	Opened         time.Time
	ClosedAt       time.Time // zero while the shard is open
	Stale          bool      // see StreamInfo.Stale
	// StreamID distinguishes streams that have had the same name. Older servers leave it 0.
	StreamID stream.StreamID
}

// FilterKind selects the shards that ListShards returns.
type FilterKind uint8

// The filters match the ShardFilter types of Kinesis. The shards returned by an At filter cover the
// hash space without gaps or overlaps.
const (
	FilterNone            FilterKind = iota // every shard that has not expired
	FilterAfterShard                        // shards after ShardFilter.Shard
	FilterAtTrimHorizon                     // shards that were open at the trim horizon
	FilterFromTrimHorizon                   // shards that were open at or after the trim horizon
	FilterAtLatest                          // shards that are open now
	FilterAtTimestamp                       // shards that were open at ShardFilter.Time
	FilterFromTimestamp                     // shards that were open at or after ShardFilter.Time
)

// ShardFilter restricts the result of ListShards. The zero value matches all shards.
type ShardFilter struct {
	Kind  FilterKind
	Shard string    // for FilterAfterShard
	Time  time.Time // for FilterAtTimestamp and FilterFromTimestamp
}

// Record is a record to write.
type Record struct {
	// PartitionKey determines the shard; records with the same key stay in order. It can have up to
	// 256 characters, and may be empty if the stream uses AutoKeys.
	PartitionKey string
	// ExplicitHashKey, if set, determines the shard instead of the MD5 hash of PartitionKey.
	ExplicitHashKey *stream.HashKey
	// Data is the payload. Client methods do not modify it or retain it after they return.
	Data []byte
}

// Size returns the size that counts against limits and quotas: data plus partition key, in bytes.
func (r Record) Size() int { return len(r.PartitionKey) + len(r.Data) }

// PutResult is the outcome of one record. If Err is nil, the record is stored and synced to disk.
type PutResult struct {
	Sequence stream.Sequence
	Err      error // nil or a *stream.Error
}

// Shard returns the ID of the shard that stored the record.
func (r PutResult) Shard() string { return stream.ShardName(r.Sequence.Shard) }

// StoredRecord is a record read from a shard. PartitionKey and Data are safe to retain, but they
// alias a larger buffer: copy them if you keep only a few of many records.
type StoredRecord struct {
	Sequence     stream.Sequence
	PartitionKey string
	Data         []byte
	ArrivedMs    int64 // arrival time, in Unix milliseconds
	Encrypted    bool  // the record is encrypted at rest
}

// Arrived returns the time at which the server accepted the record.
func (r StoredRecord) Arrived() time.Time { return time.UnixMilli(r.ArrivedMs) }

// Child is a shard created by splitting or merging a closed shard.
type Child struct {
	ID      string
	Parents []string // one after a split, two after a merge
	Range   stream.HashRange
}
