package stream

import "time"

// MaxOnceBytes is the maximum size, in data and keys, of an idempotent batch with more than one
// record. The batch must fit in a single Raft log entry.
const MaxOnceBytes = 512 << 10

// ProducerID identifies a producer for deduplication. Choose it at random, or reuse a predecessor's
// ID with a higher epoch to fence the predecessor.
type ProducerID [16]byte

// Once identifies an idempotent batch of records for one shard. The shard stores the batch at most
// once, however often it is sent. A producer must have at most one batch in flight per shard, and
// must resend it, changing only Age, until it learns the outcome.
type Once struct {
	Shard    uint32 // index of the shard that all records belong to, even if it has since closed
	Producer ProducerID
	Epoch    uint64 // producer generation; the shard fences epochs lower than the highest it has seen
	Sequence uint64 // batch number, from 1; must increase with each new batch
	// Age is the time since the batch was first sent, or 0 on the first attempt. The shard uses it
	// to distinguish a new batch from a retry whose deduplication state has expired.
	Age time.Duration
	// CreatedSec is the CreatedSec of the shard's sequence numbers. Unless it is 0, the batch fails
	// with CodeNotFound in a newer stream of the same name, whose shards may have other key ranges.
	CreatedSec int64
}

// Check returns an error if Producer or Sequence is zero, or Age is negative.
func (o *Once) Check() error {
	if o.Producer == (ProducerID{}) || o.Sequence == 0 || o.Age < 0 {
		return Errorf(CodeValidation, "an idempotent batch needs a nonzero producer ID, a sequence of at least 1 and a non-negative age; got producer %x, sequence %d", o.Producer, o.Sequence)
	}
	return nil
}
