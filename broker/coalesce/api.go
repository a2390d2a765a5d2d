package coalesce

import (
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// Batch is records of one shard that keep their order. The records are read
// until Append returns, and not after.
type Batch struct {
	Shard   stream.ShardID
	Records []stream.Record
	Seal    *stream.Seal // with which they are encrypted; nil: they are not
	// Once makes the batch one that is stored once, and whole; see stream.Once. It must
	// not change afterwards. If it was stored before, the answer is that of then.
	Once *stream.Once

	// Codec compresses the records' block, if that shrinks it. It must be None before format version 6.
	Codec frames.Codec
	// Precompressed may hold all of the records in compressed form.
	Precompressed *precompressed.Records
	// Copied makes the batch a block of a mirror, which is stored whole or not at all.
	Copied *shardstate.CopiedBlock
	// Indexes holds each record's index in its request. Only Claim.Append uses it.
	Indexes []uint16
}

// Span is what became of consecutive records of a batch.
type Span struct {
	Count     int
	First     stream.Position // of the first of them, the others follow one by one; 0 if Err
	ArrivedMs int64
	// Err tells that these records were not stored (or, with
	// stream.CodeUnknownOutcome, may have been): *shardlog.ClosedError for a
	// closed shard, else a *stream.Error.
	Err error
}

// Result is what became of a batch: its spans cover all its records in order.
type Result struct {
	Spans []Span
	one   [1]Span // room for them: most have no more
}
