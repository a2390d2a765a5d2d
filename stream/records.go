package stream

import "iter"

// PutRecord is one record to store. Data is neither modified nor kept.
type PutRecord struct {
	PartitionKey    string
	ExplicitHashKey *HashKey // nil: the MD5 of the partition key
	Data            []byte
}

// PutResult is the outcome for one record. If Err is nil, the record is synced on a majority, at
// Sequence in Shard.
type PutResult struct {
	Shard     uint32
	Sequence  Sequence
	Err       error // a *stream.Error
	Forwarded bool  // another node leads the shard
	Repeated  bool  // an earlier attempt of the same AWS SDK call had stored the record
}

// FromKind is the way in which a reader specifies its starting position.
type FromKind uint8

// The kinds of places.
const (
	AtSequence FromKind = iota + 1
	AfterSequence
	TrimHorizon
	Latest
	AtTimestamp
	// AtPosition is an exact resumption: the first record at or after Position.
	AtPosition
)

func (k FromKind) String() string {
	switch k {
	case AtSequence:
		return "AT_SEQUENCE_NUMBER"
	case AfterSequence:
		return "AFTER_SEQUENCE_NUMBER"
	case TrimHorizon:
		return "TRIM_HORIZON"
	case Latest:
		return "LATEST"
	case AtTimestamp:
		return "AT_TIMESTAMP"
	case AtPosition:
		return "AT_POSITION"
	}
	return "UNKNOWN"
}

// From is a reader's starting position in a shard.
type From struct {
	Kind        FromKind `json:"Kind"`
	Sequence    string   `json:"Sequence"`    // as the client sent it; "" if it sent none
	TimestampMs int64    `json:"TimestampMs"` // AtTimestamp
	Position    Position `json:"Position"`    // AtPosition
	// NoTimestamp means that the client sent no timestamp, which makes AtTimestamp invalid.
	NoTimestamp bool `json:"NoTimestamp"`
}

// ReadBlock is a block and the part of it that the reader gets: its records
// from First to Last.
type ReadBlock struct {
	Block Block    `json:"Block"`
	First Position `json:"First"`
	Last  Position `json:"Last"`
	// Origins is empty, or has an entry for each record of Block.
	Origins []Origin `json:"Origins,omitempty"`
}

// Origin is the stamp that a record had in another implementation of Kinesis, from which a mirror has
// copied it. The Kinesis API shows it in place of the record's own. The Go client does not receive it.
type Origin struct {
	Number    string `json:"Number"`
	ArrivedMs int64  `json:"ArrivedMs"`
}

// ChildShard is a shard that succeeds a closed one.
type ChildShard struct {
	ID      ShardID   `json:"ID"`
	Parents []uint32  `json:"Parents"` // indexes: one after a split, two after a merge
	Range   HashRange `json:"Range"`
}

// Stamp is a record's sequence number and arrival time.
type Stamp struct {
	Sequence  Sequence
	ArrivedMs int64
	Encrypted bool    // the record is encrypted at rest
	Origin    *Origin `json:",omitempty"` // nil for most records
}

// ReadResult is the result of a read. Its records alias memory shared with other readers and must not
// be modified.
type ReadResult struct {
	StreamName   string
	Shard        ShardInfo
	Blocks       []ReadBlock
	NextToken    string // "" at the end of a closed shard
	MillisBehind int64  // 0: caught up
	Children     []ChildShard
	Stale        bool // read without a leader: there may be more
	Forwarded    bool // served by the leader on another node
}

// Records iterates over the records in order.
func (r ReadResult) Records() iter.Seq2[Stamp, Record] { return records(r.Shard, r.Blocks) }

// SubscriptionEvent is one event of a subscription. Its records alias memory shared with other readers
// and must not be modified.
type SubscriptionEvent struct {
	Shard        ShardInfo
	Blocks       []ReadBlock
	Continuation Sequence // resume with AtSequence or AfterSequence of this
	Next         Position // or AtPosition of it
	MillisBehind int64
	// StaleMs is nonzero if a follower served the event. Records stored in the last StaleMs milliseconds
	// may be missing from it.
	StaleMs int64
	// Forwarded means that the leader on another node served the event.
	Forwarded bool
	// Ended means that the shard is closed and fully read. Reading continues in Children.
	Ended    bool
	Children []ChildShard
	// Expired describes the records that expired before Blocks, if the subscription asked for that.
	Expired ExpiredRange
	// Filtered means that the subscription has or has had a filter, so Next can advance without any Blocks.
	Filtered bool
	// Skipped counts the records that filters have skipped since the subscription started, and NotJSON
	// those among them whose data is not JSON.
	Skipped, NotJSON uint64
}

// ExpiredRange describes records of a shard that expired before a reader got to them: those with
// From <= position < Next. The zero value stands for none.
type ExpiredRange struct {
	From Position `json:"From"`
	Next Position `json:"Next"`
	// Certain is false if the range has been removed from disk, so that it may have had no records.
	Certain bool `json:"Certain"`
}

// Records iterates over the records in order.
func (e SubscriptionEvent) Records() iter.Seq2[Stamp, Record] {
	return records(e.Shard, e.Blocks)
}

func records(shard ShardInfo, blocks []ReadBlock) iter.Seq2[Stamp, Record] {
	return func(yield func(Stamp, Record) bool) {
		for _, rb := range blocks {
			arrived := rb.Block.Header().ArrivedMs
			s := Stamp{ArrivedMs: arrived, Encrypted: rb.Block.Encrypted(), Sequence: Sequence{
				CreatedSec: shard.Start.CreatedSec, ArrivedSec: arrived / 1000, Shard: shard.ID.Index,
			}}
			for p, r := range rb.Block.From(rb.First) {
				if p > rb.Last {
					break
				}
				s.Sequence.Position = p
				if len(rb.Origins) > 0 {
					s.Origin = &rb.Origins[p-rb.Block.header.First]
				}
				if !yield(s, r) {
					return
				}
			}
		}
	}
}
