package scenario

import (
	"slices"
	"sync"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// backlog tracks which of a run's own records its readers have yet to read. In a mere count, the
// records of other processes, and those with an unknown outcome, would make up for unread ones. It
// keeps eight bytes for each unread record, and is safe for concurrent use.
type backlog struct {
	mu     sync.Mutex
	shards map[uint32]*shardBacklog // of the shards that are read
}

type shardBacklog struct {
	stored  []stream.Position // in order; without those that every reader has passed
	readers []stream.Position // the last one that each has read
}

// reader adds a reader of a shard. It returns a function that wraps the reader's chunks, so that
// reading them moves its position.
func (b *backlog) reader(shard uint32) func(*load.Chunk) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shards[shard] == nil {
		b.shards[shard] = &shardBacklog{}
	}
	s := b.shards[shard]
	number := len(s.readers)
	s.readers = append(s.readers, 0)
	return func(c *load.Chunk) {
		records := c.Records
		c.Records = func(yield func(client.StoredRecord) bool) {
			var last stream.Position
			for r := range records {
				if last = r.Sequence.Position; !yield(r) {
					break
				}
			}
			b.mu.Lock()
			defer b.mu.Unlock()
			s.readers[number] = max(s.readers[number], last)
		}
	}
}

// stored notes the records that a put has stored.
func (b *backlog) stored(c *load.Call) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, res := range c.Results {
		if s := b.shards[res.Sequence.Shard]; s != nil && res.Err == nil {
			at, _ := slices.BinarySearch(s.stored, res.Sequence.Position) // near the end
			s.stored = slices.Insert(s.stored, at, res.Sequence.Position)
		}
	}
}

// unread returns the number of unread records, counted once for each reader.
func (b *backlog) unread() (records int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.shards {
		passed := len(s.stored)
		for _, position := range s.readers {
			read, _ := slices.BinarySearch(s.stored, position+1)
			records += int64(len(s.stored) - read)
			passed = min(passed, read)
		}
		s.stored = s.stored[passed:]
	}
	return records
}
