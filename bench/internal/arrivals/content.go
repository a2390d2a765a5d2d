package arrivals

import (
	"bytes"
	"context"
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// ByContent matches the records in delivered objects. It is safe for concurrent use.
//
// Every record must end with a line feed, so that an object can be split without knowing its
// records. Lines are matched by their hashes, and a record has arrived when its last line has.
//
// Equal lines are told apart by their order. An object holds records of one shard, in order, so
// once its shard is known each line is the oldest waiting one of that content in that shard.
type ByContent struct {
	*Puts
	limit Limit // counts lines
	seed  maphash.Seed

	mu      sync.Mutex
	waiting map[shardLine][]waitingLine // ordered by position
	total   map[uint64]int              // of the waiting lines with each hash, in all shards
	lines   int
	shards  []uint32 // that have stored a record, sorted
}

type shardLine struct {
	shard uint32
	hash  uint64
}

type waitingLine struct {
	position stream.Position
	due      time.Time
	bytes    int // of the record if this is its last line, and otherwise 0
}

// NewByContent returns a matcher.
func NewByContent(source load.Source, limit Limit) *ByContent {
	m := &ByContent{limit: limit, seed: maphash.MakeSeed(), waiting: map[shardLine][]waitingLine{}, total: map[uint64]int{}}
	m.Puts = newPuts(source, m.store)
	return m
}

func (m *ByContent) store(b *load.Batch, results []client.PutResult, due time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, result := range results {
		if result.Err != nil {
			continue
		}
		if at, known := slices.BinarySearch(m.shards, result.Sequence.Shard); !known {
			m.shards = slices.Insert(m.shards, at, result.Sequence.Shard)
		}
		left := len(b.Records[i].Data)
		for line := range bytes.Lines(b.Records[i].Data) {
			w := waitingLine{position: result.Sequence.Position, due: due}
			if left -= len(line); left == 0 {
				w.bytes = b.Records[i].Size()
			}
			m.add(shardLine{result.Sequence.Shard, maphash.Bytes(m.seed, line)}, w)
		}
	}
	if m.lines > m.limit.Waiting {
		m.limit.Reached()
	}
}

func (m *ByContent) add(key shardLine, w waitingLine) {
	queue := m.waiting[key]
	at := len(queue)
	for at > 0 && queue[at-1].position > w.position { // responses can overtake each other
		at--
	}
	m.waiting[key] = slices.Insert(queue, at, w)
	m.total[key.hash]++
	m.lines++
}

// take removes the oldest waiting line of that shard and content.
func (m *ByContent) take(key shardLine) waitingLine {
	queue := m.waiting[key]
	if m.waiting[key] = queue[1:]; len(queue) == 1 {
		delete(m.waiting, key)
	}
	if m.total[key.hash]--; m.total[key.hash] == 0 {
		delete(m.total, key.hash)
	}
	m.lines--
	return queue[0]
}

// Read matches the content of an object that was first seen at the given time. It returns the
// records of this load, and the number of other lines that are not empty. It first waits for the
// responses to the puts whose records may be in the object, and fails only if ctx ends meanwhile.
func (m *ByContent) Read(ctx context.Context, content []byte, seen time.Time) (found []Arrival, others int64, err error) {
	for since, open := m.unanswered(); open && !since.After(seen); since, open = m.unanswered() {
		if err := retry.Wait(ctx, 2*time.Millisecond); err != nil {
			return nil, 0, err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var shard uint32
	offset, certain := 0, 0 // certain is how many more waiting lines agree with the choice of shard
	for line := range bytes.Lines(content) {
		hash, rest := maphash.Bytes(m.seed, line), content[offset:]
		offset += len(line)
		if m.total[hash] == 0 {
			if len(line) > 1 { // the processor AppendDelimiterToRecord adds empty ones
				others++
			}
			continue
		}
		switch waiting := len(m.waiting[shardLine{shard, hash}]); {
		case waiting == m.total[hash]: // no other shard has this line
		case waiting == 0 || certain <= 0:
			shard, certain = m.shardOf(hash, rest)
		}
		certain--
		key := shardLine{shard, hash}
		if m.waiting[key][0].due.After(seen) { // it only looks like a record that was put later
			others++
		} else if w := m.take(key); w.bytes > 0 {
			found = append(found, Arrival{Shard: shard, Bytes: w.bytes, Due: w.due, At: seen})
		}
	}
	return found, others, nil
}

// shardOf returns the shard from which content most likely comes, and how many lines are waiting
// there in the same order. first is the hash of the first line, which is waiting in some shard. Of
// equally likely shards, it takes the one that has waited longest.
func (m *ByContent) shardOf(first uint64, content []byte) (best uint32, longest int) {
	var oldest time.Time
	for _, shard := range m.shards {
		queue := m.waiting[shardLine{shard, first}]
		if queue == nil {
			continue
		}
		if n := m.inOrder(shard, bytes.Lines(content)); n > longest || n == longest && queue[0].due.Before(oldest) {
			best, longest, oldest = shard, n, queue[0].due
		}
	}
	return best, longest
}

// inOrder returns how many of the first lines are waiting in a shard in that order.
func (m *ByContent) inOrder(shard uint32, lines iter.Seq[[]byte]) (n int) {
	const enough = 1000 // no other shard has so many in the same order by chance
	used := map[uint64]int{}
	var last stream.Position
	for line := range lines {
		hash := maphash.Bytes(m.seed, line)
		if m.total[hash] == 0 {
			continue
		}
		queue := m.waiting[shardLine{shard, hash}]
		if n == enough || used[hash] == len(queue) || queue[used[hash]].position < last {
			break
		}
		last = queue[used[hash]].position
		used[hash]++
		n++
	}
	return n
}
