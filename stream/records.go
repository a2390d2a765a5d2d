package stream

import "iter"

// PutRecord is one record to store. Data is neither modified nor kept.
type PutRecord struct {
	PartitionKey    string
	ExplicitHashKey *HashKey // nil: the MD5 of the partition key
	Data            []byte
}

// PutResult is what became of one record. If Err is nil it is stored, synced
// on a majority, at Sequence of Shard.
type PutResult struct {
	Shard     uint32
	Sequence  Sequence
	Err       error // a *stream.Error
	Forwarded bool  // another node leads the shard
}

// FromKind is how a reader names the place where it begins.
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

// From is the place in a shard where a reader begins.
type From struct {
	Kind        FromKind `json:"Kind"`
	Sequence    string   `json:"Sequence"`    // as the client sent it; "" if it sent none
	TimestampMs int64    `json:"TimestampMs"` // AtTimestamp
	Position    Position `json:"Position"`    // AtPosition
	// NoTimestamp tells that the client sent none: AtTimestamp is then refused.
	NoTimestamp bool `json:"NoTimestamp"`
}

// ReadBlock is a block and the part of it that the reader gets: its records
// from First to Last.
type ReadBlock struct {
	Block Block    `json:"Block"`
	First Position `json:"First"`
	Last  Position `json:"Last"`
}

// ChildShard is a shard that succeeds a closed one.
type ChildShard struct {
	ID      ShardID   `json:"ID"`
	Parents []uint32  `json:"Parents"` // indexes: one after a split, two after a merge
	Range   HashRange `json:"Range"`
}

// Stamp is the public number of a record and the time of its arrival.
type Stamp struct {
	Sequence  Sequence
	ArrivedMs int64
	Encrypted bool // where it is stored
}

// ReadResult is the answer of Read. Its records alias memory shared with other
// readers and must not be modified.
type ReadResult struct {
	StreamName   string
	Shard        ShardInfo
	Blocks       []ReadBlock
	NextToken    string // "" at the end of a closed shard
	MillisBehind int64  // 0: caught up
	Children     []ChildShard
	Stale        bool // read without a leader: there may be more
	Forwarded    bool // another node was asked, which leads
}

// Records iterates over the records in order.
func (r ReadResult) Records() iter.Seq2[Stamp, Record] { return records(r.Shard, r.Blocks) }

// SubscriptionEvent is what a subscription has to say. Its records alias memory
// shared with other readers and must not be modified.
type SubscriptionEvent struct {
	Shard        ShardInfo
	Blocks       []ReadBlock
	Continuation Sequence // a new subscription goes on with AtSequence or AfterSequence of it
	Next         Position // or AtPosition of it
	MillisBehind int64
	// StaleMs is not 0 if a replica told this that does not lead: what was stored since
	// then, so many milliseconds ago, it may not have known of.
	StaleMs int64
	// Forwarded tells that another node was asked, which leads.
	Forwarded bool
	// Ended tells that the shard is closed and read to its end: Children go on.
	Ended    bool
	Children []ChildShard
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
				if !yield(s, r) {
					return
				}
			}
		}
	}
}
