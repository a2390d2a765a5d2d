package mirror

import (
	"context"

	"github.com/runnel-io/runnel/stream"
)

// Streams is what the broker does for mirrors. Every method works on any node, and may be repeated after
// any delay. A stream that has been deleted is CodeNotFound, and CodeUnavailable and CodeOverloaded ask for a retry.
type Streams interface {
	// Create creates a copy and waits until it is ACTIVE, or finds the one that the same mirror has created
	// of the same source. It fails with CodeInUse if any other stream has the name.
	Create(ctx context.Context, c Create) (stream.StreamID, error)

	// Append adds records to an open shard of a copy, and returns the shard's new last record. It fails with
	// CodeFenced if a.After is not the last record, or if the shard no longer takes copies. After any error,
	// a prefix of the records may have been stored, so the caller must continue from Progress. It is fastest
	// on the leader of the shard's group.
	Append(ctx context.Context, a Append) (Place, error)

	// Reshard closes open shards of a copy and opens their children, which must cover the same hash keys.
	// The caller must have copied the parents to their ends. It returns once the children take records.
	Reshard(ctx context.Context, id stream.StreamID, parents, children []Shard) error

	// Progress returns the state of some shards of any stream, or of all if none is named, in the order of
	// their indexes. It includes every write that was acknowledged before the call.
	Progress(ctx context.Context, id stream.StreamID, shards ...uint32) ([]Progress, error)

	// Promote makes a copy writable. From its return on, Append fails. New records get sequence numbers
	// above all that the source can have issued.
	Promote(ctx context.Context, id stream.StreamID) error

	// StopWrites makes a writable stream reject puts and reshards. No record is stored after it has returned.
	// by names a mirror, and the call fails with CodeFenced if anyone else has stopped the stream. It is empty
	// for an operator of this cluster, who overrides them.
	StopWrites(ctx context.Context, id stream.StreamID, by string) error
	// AllowWrites reverses StopWrites.
	AllowWrites(ctx context.Context, id stream.StreamID, by string) error

	// Describe describes a stream of this cluster as a source.
	Describe(ctx context.Context, name string) (Local, error)
}

// Rejoiner is the part of the broker that keeps a former primary's streams. Every Streams of a broker implements
// it; the released interface cannot gain methods.
type Rejoiner interface {
	// Rejoin makes a stopped stream the copy of the stream that has taken its place. It keeps its records, and
	// takes the copies that follow them. The caller must have checked that the other stream continues from
	// exactly those records. It fails with CodeFenced if the stream's role has changed since that check.
	Rejoin(ctx context.Context, r Rejoin) error
	// CheckRejoin fails if the cluster's format version does not allow Rejoin.
	CheckRejoin(ctx context.Context) error
}

// Create defines a copy.
type Create struct {
	Mirror string `json:"mirror"` // its ID
	// Stream has the copy's name as the broker knows it, a local KeyID or none, and only the first shards,
	// which must cover each hash key once. WarmMiBps, Monitored, Policy and Consumers are not applied.
	Stream Stream `json:"stream"`
}

// Rejoin names a stopped stream and its new source.
type Rejoin struct {
	Stream stream.StreamID `json:"stream"`
	Epoch  uint32          `json:"epoch"`  // of its role
	Mirror string          `json:"mirror"` // as in Role
	Source string          `json:"source"`
}

// Append carries consecutive records of a shard.
type Append struct {
	Shard   stream.ShardID
	After   Place
	Records []Record // at most MaxAppendRecords and MaxAppendBytes; none if only CompleteMs has advanced
	// CompleteMs, unless it is 0, is a time before which no later record of the shard has arrived.
	// Time windows over the copy wait for it.
	CompleteMs int64
	// FloorMs is the greatest CompleteMs of earlier calls. A foreign source can still show a record from before
	// it, which is then ordered as if it had arrived at that time.
	FloorMs int64
}

// The limits of an Append. The bytes are those of keys and data.
const (
	MaxAppendRecords = 50_000
	MaxAppendBytes   = 16 << 20
)

// Progress is the state of a shard.
type Progress struct {
	Shard   uint32 `json:"shard"`
	Last    Place  `json:"last"`
	Copied  Place  `json:"copied"`  // the last record that the source has too, which is Last until the promotion
	Records uint64 `json:"records"` // ever stored in this cluster
	Closed  bool   `json:"closed,omitempty"`
	// CompleteMs is as in Append, for an open shard of a copy. It can go back when the leader changes.
	CompleteMs int64 `json:"completeMs,omitempty"`
	// CopiedRecords is Records without those that were put after a promotion.
	CopiedRecords uint64 `json:"copiedRecords,omitempty"`
}

// Local is a stream of this cluster.
type Local struct {
	Stream
	ID   stream.StreamID
	Role Role
}
