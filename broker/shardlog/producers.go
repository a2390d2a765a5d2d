package shardlog

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// What is remembered of producers is bounded by time and by memory. Replicas forget the
// same entry by entry: other bounds are another version of the format.
//
// The time is what the group has lived through: when its clock leaps, because a machine has
// slept, say, less of it has passed for those who wait for an answer.
const (
	producersKeptMs = 3_600_000
	maxLeapMs       = 10_000
	maxProducers    = 1 << 15
	expirePerEntry  = 256
)

// producerID is a producer as one shard knows it.
type producerID struct {
	shard    stream.ShardID
	producer stream.ProducerID
}

// lastBatch is the latest batch of a producer in a shard, and where it is. That is all
// there is to remember: a producer puts the next batch when it knows what became of this one.
type lastBatch struct {
	epoch, sequence uint64
	first           stream.Position
	count           uint32
	arrivedMs       int64
	livedMs         int64 // of the group when it came
}

// holds tells whether a batch is this one or an older one.
func (l *lastBatch) holds(epoch, sequence uint64) bool {
	return epoch < l.epoch || epoch == l.epoch && sequence <= l.sequence
}

// producerState is a lastBatch among all others, which are linked by age.
type producerState struct {
	id producerID
	lastBatch
	dirty        bool
	older, newer *producerState
}

// producers is what a group remembers of who puts batches once. Apply has it to itself,
// but for what is published.
type producers struct {
	most           int   // of them
	keptMs         int64 // after their last batch
	states         map[producerID]*producerState
	oldest, newest *producerState
	changed        []*producerState // in the batch under way
	gone           []producerID
	restored       bool // all of it is new to readers

	mu   sync.RWMutex
	seen map[producerID]lastBatch
	// forgottenMs is when the latest batch came, by what the group had lived, that may have
	// been forgotten for want of memory: then the window is full, and what is left is not
	// older. Else it is long before the group.
	forgottenMs int64
}

func (p *producers) reset() {
	p.most, p.keptMs = cmp.Or(p.most, maxProducers), cmp.Or(p.keptMs, producersKeptMs)
	p.states = map[producerID]*producerState{}
	p.oldest, p.newest, p.changed, p.gone = nil, nil, nil, nil
	p.restored = true
}

func (p *producers) restore(r storage.Reader, group uint32) error {
	var all []*producerState
	lo, hi := key.ProducerBounds(group)
	err := scan(r, lo, hi, func(k, v []byte) error {
		_, shard, producer, err := key.ParseProducer(k)
		if err != nil {
			return err
		}
		last, err := decodeLastBatch(v)
		all = append(all, &producerState{id: producerID{shard, producer}, lastBatch: last})
		return err
	})
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b *producerState) int { return cmp.Compare(a.first, b.first) })
	for _, s := range all {
		p.states[s.id] = s
		p.link(s)
	}
	return nil
}

// check tells whether records may be stored once: nil, unless a batch of them is there.
// The leader has looked before, so that nobody suffers for others in the same block.
func (p *producers) check(shard stream.ShardID, parts []OncePart) error {
	for _, part := range parts {
		s := p.states[producerID{shard, part.Producer}]
		if s != nil && s.holds(part.Epoch, part.Sequence) && !planted.On(planted.StoredTwice) {
			return errRepeated
		}
	}
	return nil
}

var errRepeated = stream.Errorf(stream.CodeUnavailable, "a duplicate batch was submitted; this batch was not stored")

// remember notes batches of a block that was taken.
func (p *producers) remember(b *storage.Batch, k *key.BlockKey, parts []OncePart, arrivedMs, livedMs int64) {
	for _, part := range parts {
		id := producerID{k.Shard, part.Producer}
		s := p.states[id]
		if s == nil {
			if len(p.states) >= p.most {
				p.forget(b, k.Group)
			}
			s = &producerState{id: id}
			p.states[id] = s
		} else {
			p.unlink(s)
		}
		p.link(s)
		s.lastBatch = lastBatch{
			epoch: part.Epoch, sequence: part.Sequence,
			first: k.First + stream.Position(part.From), count: part.Count, arrivedMs: arrivedMs, livedMs: livedMs,
		}
		if !s.dirty {
			s.dirty = true
			p.changed = append(p.changed, s)
		}
	}
}

// expire forgets what is too old, a bounded number at a time.
func (p *producers) expire(b *storage.Batch, group uint32, livedMs int64) {
	for range expirePerEntry {
		if p.oldest == nil || p.oldest.livedMs >= livedMs-p.keptMs {
			return
		}
		p.forget(b, group)
	}
}

// forget forgets the oldest.
func (p *producers) forget(b *storage.Batch, group uint32) {
	s := p.oldest
	p.unlink(s)
	delete(p.states, s.id)
	p.gone = append(p.gone, s.id)
	b.Delete(key.Producer(group, s.id.shard, s.id.producer))
}

// link puts a state behind all others.
func (p *producers) link(s *producerState) {
	s.older, s.newer = p.newest, nil
	if p.newest != nil {
		p.newest.newer = s
	} else {
		p.oldest = s
	}
	p.newest = s
}

func (p *producers) unlink(s *producerState) {
	if s.older != nil {
		s.older.newer = s.newer
	} else {
		p.oldest = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else {
		p.newest = s.older
	}
}

// write puts the rows that the batch has changed into it.
func (p *producers) write(b *storage.Batch, group uint32) {
	for _, s := range p.changed {
		if p.states[s.id] == s {
			b.Set(key.Producer(group, s.id.shard, s.id.producer), s.encode())
		}
	}
}

// publish shows what the batch has changed.
func (p *producers) publish() {
	if !p.restored && len(p.changed) == 0 && len(p.gone) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.restored {
		p.seen, p.restored = make(map[producerID]lastBatch, len(p.states)), false
		for id, s := range p.states {
			p.seen[id] = s.lastBatch
		}
	}
	for _, id := range p.gone {
		delete(p.seen, id)
	}
	for _, s := range p.changed {
		s.dirty = false
		if p.states[s.id] == s {
			p.seen[s.id] = s.lastBatch
		}
	}
	p.forgottenMs = math.MinInt64
	if len(p.states) >= p.most {
		p.forgottenMs = p.oldest.livedMs
	}
	clear(p.changed)
	p.changed, p.gone = p.changed[:0], p.gone[:0]
}

func (p *producers) find(id producerID) (last lastBatch, known bool, forgottenMs int64) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	last, known = p.seen[id]
	return last, known, p.forgottenMs
}
