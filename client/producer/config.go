package producer

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// ErrClosed is wrapped by the errors of records that were rejected or abandoned because the
// producer was closed.
var ErrClosed = errors.New("the producer is closed")

// Config configures a Producer. Zero fields take their defaults.
type Config struct {
	// Lanes is the maximum number of batches in flight per shard, from 1 to 256. Records with the
	// same key always use the same lane, which keeps them in order. More lanes can raise throughput
	// over a high-latency link. The default is 2; unless ID is set, a shard with a backlog gets up to 16.
	Lanes int
	// BufferBytes and BufferRecords limit the records that have been accepted but have no result
	// yet. When either limit is reached, Put blocks. BufferBytes must be at least 10 MiB. The
	// defaults are 32 MiB and 50,000 records.
	BufferBytes   int64
	BufferRecords int
	// RefuseWhenFull makes Put fail with stream.CodeOverloaded instead of blocking when the buffer
	// is full. Use it if the caller should shed load rather than wait.
	RefuseWhenFull bool
	// BatchBytes is the maximum size of a batch; a larger record is sent on its own. The default,
	// which is also the maximum, is 512 KiB.
	BatchBytes int
	// Linger is how long a partial batch waits for more records. It trades latency for larger
	// batches at low rates; under load, batches fill up without it. A batch waits for at most half of
	// Timeout. The default is 0.
	Linger time.Duration
	// Timeout is how long the producer tries to store a record that Put has accepted, including the
	// time behind other records. The result of a late record follows within a tenth of Timeout, but
	// at least 100 ms and at most 1 s. The default is 2 minutes.
	Timeout time.Duration

	// AtLeastOnce disables deduplication, so a lost response can cause duplicates. In return, the
	// producer needs no permission to list shards, because the cluster routes the records. Lanes
	// then applies to the whole stream and defaults to 4. AtLeastOnce cannot be combined with
	// Aggregate.
	AtLeastOnce bool
	// ID and Epoch fence a predecessor that may still be running. Start the replacement with the
	// same ID and Lanes and a higher Epoch. Once the new producer has written a key to a shard, the
	// shard rejects that key, and the others of its lane, from the old one, which then stops with
	// stream.CodeFenced. With one lane, any write fences the whole shard. Never reuse an ID and
	// Epoch pair. By default, the ID is random.
	ID    stream.ProducerID
	Epoch uint64

	// Aggregate packs small records into containers in the Kinesis Producer Library format. A
	// container counts as one record against the shard's quota, so use it when the limit on records
	// per second is the bottleneck. Package consumer deaggregates automatically; other readers call
	// packing.Open. Aggregate cannot be combined with AtLeastOnce, because all records in a
	// container must belong to one shard.
	Aggregate bool
	// Compress compresses each record's data with zstd if that makes it smaller. Package consumer
	// decompresses automatically; other readers call packing.Open.
	Compress bool
}

func (c Config) withDefaults() Config {
	if c.Lanes == 0 {
		c.Lanes = 2
		if c.AtLeastOnce {
			c.Lanes = 4
		}
	}
	c.BufferBytes = cmp.Or(c.BufferBytes, 32<<20)
	c.BufferRecords = cmp.Or(c.BufferRecords, 50_000)
	c.BatchBytes = cmp.Or(c.BatchBytes, stream.MaxOnceBytes)
	c.Timeout = cmp.Or(c.Timeout, 2*time.Minute)
	return c
}

const maxLanes = 256

func (c Config) validate() error {
	if c.Lanes < 1 || c.Lanes > maxLanes || c.BufferBytes < stream.MaxRecordBytes || c.BufferRecords < 1 || c.Linger < 0 || c.Timeout < 0 {
		return fmt.Errorf("producer: invalid Config: Lanes must be 1 to %d, BufferBytes at least 10 MiB, and BufferRecords, Linger and Timeout not negative; got %+v", maxLanes, c)
	}
	if c.BatchBytes < 1 || c.BatchBytes > stream.MaxOnceBytes {
		return fmt.Errorf("producer: Config.BatchBytes must be between 1 and %d, got %d", stream.MaxOnceBytes, c.BatchBytes)
	}
	if c.ID == (stream.ProducerID{}) && c.Epoch != 0 {
		return errors.New("producer: Config.Epoch requires Config.ID")
	}
	if c.Aggregate && c.AtLeastOnce {
		return errors.New("producer: Config.Aggregate cannot be combined with Config.AtLeastOnce: aggregation needs the shard of each record, which AtLeastOnce leaves to the cluster")
	}
	return nil
}

// Result is the outcome of one record. If Err is nil, the record is stored and synced to disk.
type Result struct {
	// Sequence is the sequence number of the record or of its container. Place is the record's
	// index within the container, from 0.
	Sequence stream.Sequence
	Place    int
	Attempts int // number of times the record was sent
	// Err is nil or a *stream.Error. With stream.CodeUnknownOutcome or stream.CodeForgotten, the
	// record may have been stored. With any other code, it was not.
	Err error
}

// Summary holds a producer's counters.
type Summary struct {
	Records, Bytes uint64 // records stored, and the total size of their keys and data
	Retries        uint64 // resends, counted once per record and retry
	Failed         uint64 // records whose result was an error
}
