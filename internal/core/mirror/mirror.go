// Package mirror has the types that the broker, the mirror service and its sources share.
// docs/internals/design/mirrors.md explains how they work together.
package mirror

import (
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

// Stream describes a stream at a source.
type Stream struct {
	Name string `json:"name"`
	// Identity differs between two streams that have had the same name. It has at most MaxIdentityBytes.
	Identity  string `json:"identity"`
	CreatedMs int64  `json:"createdMs"`

	RetentionHours uint32              `json:"retentionHours"`
	OnDemand       bool                `json:"onDemand,omitempty"`
	MaxRecordKiB   uint32              `json:"maxRecordKiB,omitempty"` // 0 for the default
	WarmMiBps      uint32              `json:"warmMiBps,omitempty"`
	ScatterKeys    bool                `json:"scatterKeys,omitempty"`
	Compression    compression.Setting `json:"compression,omitempty"`
	Monitored      []string            `json:"monitored,omitempty"` // shard-level metrics
	Tags           map[string]string   `json:"tags,omitempty"`
	Policy         string              `json:"policy,omitempty"`
	Consumers      []string            `json:"consumers,omitempty"` // the names of the registered ones without a filter
	KeyID          string              `json:"keyId,omitempty"`     // empty unless new records are encrypted
	Protected      bool                `json:"protected,omitempty"`

	// FilteredConsumers has the patterns of the other registered consumers, by name. They are not in
	// Consumers, because an older target would register them without their filters.
	FilteredConsumers map[string]string `json:"filteredConsumers,omitempty"`
	// NumberPrefix is the number prefix of a Runnel that is read over gRPC.
	NumberPrefix string `json:"numberPrefix,omitempty"`

	Shards []Shard `json:"shards"` // by index
}

// MaxIdentityBytes limits Stream.Identity and the ID of a mirror.
const MaxIdentityBytes = 512

// Shard describes a shard at a source.
type Shard struct {
	Index    uint32           `json:"index"`
	Range    stream.HashRange `json:"range"`
	Parent   int64            `json:"parent"`   // -1 for none; it may have expired
	Adjacent int64            `json:"adjacent"` // likewise
	Closed   bool             `json:"closed,omitempty"`
	// OpenedMs is when the shard's parents closed. It is 0 if that is unknown.
	OpenedMs int64 `json:"openedMs,omitempty"`

	// CreatedSec is the second in the shard's sequence numbers. It is 0 unless the source is a Runnel.
	CreatedSec int64 `json:"createdSec,omitempty"`
	// StartNumber and EndNumber are the bounds of a shard whose records have foreign numbers.
	StartNumber string `json:"startNumber,omitempty"`
	EndNumber   string `json:"endNumber,omitempty"`
}

// Record is a record with the stamps that its source gave it. It has a Position, a Number, or both.
type Record struct {
	stream.Record
	ArrivedMs int64
	// Position is set if the source is a Runnel. Otherwise the copy counts the records of a shard from 1.
	Position stream.Position
	// Number is a foreign sequence number: one that another implementation of Kinesis has issued.
	Number string
}

// Place is the last record of a shard that has been copied or read. It is zero before the first.
type Place struct {
	Position  stream.Position `json:"position,omitempty"`
	Number    string          `json:"number,omitempty"`
	ArrivedMs int64           `json:"arrivedMs,omitempty"`
}
