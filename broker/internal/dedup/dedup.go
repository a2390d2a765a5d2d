// Package dedup holds a data group's deduplication window: the last batch that each producer stored in
// each shard. It is part of shardlog's state machine, and its rows are drawn in docs/internals/formats/shardlog.md.
package dedup

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/varint"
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
	KeptMs         = 3_600_000
	MaxLeapMs      = 10_000
	maxProducers   = 1 << 15
	expirePerEntry = 256
)

// ID is a producer as one shard knows it.
type ID struct {
	Shard    stream.ShardID
	Producer stream.ProducerID
}

// Batch is the latest batch of a producer in a shard, and where it is. That is all
// there is to remember: a producer puts the next batch when it knows what became of this one.
type Batch struct {
	Epoch, Sequence uint64
	First           stream.Position
	Count           uint32
	ArrivedMs       int64
	LivedMs         int64 // of the group when it came

	// AdoptedAt is set if the batch was stored in another group. It is a position that this group left
	// out for it, so that a restart puts it at the same place in the window.
	AdoptedAt stream.Position
}

// Order returns the position by which the batch sorts in the window.
func (l *Batch) Order() stream.Position { return cmp.Or(l.AdoptedAt, l.First) }

// Holds reports whether a batch is this one or an older one.
func (l *Batch) Holds(epoch, sequence uint64) bool {
	return epoch < l.Epoch || epoch == l.Epoch && sequence <= l.Sequence
}

// producerState is a Batch among all others, which are linked by age.
type producerState struct {
	id ID
	Batch
	dirty        bool
	older, newer *producerState
}

// Window is what a group remembers of who puts batches once. Apply has it to itself,
// but for what is published.
type Window struct {
	Most           int   // of them
	KeptMs         int64 // after their last batch
	states         map[ID]*producerState
	oldest, newest *producerState
	changed        []*producerState // in the batch under way
	gone           []ID
	restored       bool // all of it is new to readers

	mu   sync.RWMutex
	seen map[ID]Batch
	// forgottenMs is when the latest batch came, by what the group had lived, that may have
	// been forgotten for want of memory: then the window is full, and what is left is not
	// older. Else it is long before the group.
	forgottenMs int64
}

// Reset empties the window, and sets the default bounds unless it has others.
func (p *Window) Reset() {
	p.Most, p.KeptMs = cmp.Or(p.Most, maxProducers), cmp.Or(p.KeptMs, KeptMs)
	p.states = map[ID]*producerState{}
	p.oldest, p.newest, p.changed, p.gone = nil, nil, nil, nil
	p.restored = true
}

// Restore loads a group's rows into a Window that has been reset.
func (p *Window) Restore(r storage.Reader, group uint32) (err error) {
	it, err := r.NewIter(key.ProducerBounds(group))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	var all []*producerState
	for ok := it.First(); ok; ok = it.Next() {
		_, sh, id, err := key.ParseProducer(it.Key())
		if err != nil {
			return err
		}
		last, err := DecodeBatch(it.Value())
		if err != nil {
			return err
		}
		all = append(all, &producerState{id: ID{sh, id}, Batch: last})
	}
	slices.SortFunc(all, func(a, b *producerState) int { return cmp.Compare(a.Order(), b.Order()) })
	for _, s := range all {
		p.states[s.id] = s
		p.link(s)
	}
	return it.Error()
}

// Has reports whether a batch, or a later one of its producer, has been applied.
func (p *Window) Has(id ID, epoch, sequence uint64) bool {
	s := p.states[id]
	return s != nil && s.Holds(epoch, sequence) && !planted.On(planted.StoredTwice)
}

// Remember records a producer's latest batch. If the window is full, it forgets the oldest.
func (p *Window) Remember(b *storage.Batch, group uint32, id ID, last Batch) {
	s := p.states[id]
	if s == nil {
		if len(p.states) >= p.Most {
			p.forget(b, group)
		}
		s = &producerState{id: id}
		p.states[id] = s
	} else {
		p.unlink(s)
	}
	p.link(s)
	s.Batch = last
	if !s.dirty {
		s.dirty = true
		p.changed = append(p.changed, s)
	}
}

// Expire forgets what is too old, a bounded number at a time.
func (p *Window) Expire(b *storage.Batch, group uint32, livedMs int64) {
	for range expirePerEntry {
		if p.oldest == nil || p.oldest.LivedMs >= livedMs-p.KeptMs {
			return
		}
		p.forget(b, group)
	}
}

// forget forgets the oldest.
func (p *Window) forget(b *storage.Batch, group uint32) {
	s := p.oldest
	p.unlink(s)
	delete(p.states, s.id)
	p.gone = append(p.gone, s.id)
	b.Delete(key.Producer(group, s.id.Shard, s.id.Producer))
}

// link puts a state behind all others.
func (p *Window) link(s *producerState) {
	s.older, s.newer = p.newest, nil
	if p.newest != nil {
		p.newest.newer = s
	} else {
		p.oldest = s
	}
	p.newest = s
}

func (p *Window) unlink(s *producerState) {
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

// Write puts the rows that the batch has changed into it.
func (p *Window) Write(b *storage.Batch, group uint32) {
	for _, s := range p.changed {
		if p.states[s.id] == s {
			b.Set(key.Producer(group, s.id.Shard, s.id.Producer), s.Encode())
		}
	}
}

// Publish shows what the batch has changed.
func (p *Window) Publish() {
	if !p.restored && len(p.changed) == 0 && len(p.gone) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.restored {
		p.seen, p.restored = make(map[ID]Batch, len(p.states)), false
		for id, s := range p.states {
			p.seen[id] = s.Batch
		}
	}
	for _, id := range p.gone {
		delete(p.seen, id)
	}
	for _, s := range p.changed {
		s.dirty = false
		if p.states[s.id] == s {
			p.seen[s.id] = s.Batch
		}
	}
	p.forgottenMs = math.MinInt64
	if len(p.states) >= p.Most {
		p.forgottenMs = p.oldest.LivedMs
	}
	clear(p.changed)
	p.changed, p.gone = p.changed[:0], p.gone[:0]
}

// OfShard is Find for all producers of a shard, except batches that sort before a position.
func (p *Window) OfShard(shard stream.ShardID, from stream.Position) (all []Entry, forgottenMs int64) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for id, last := range p.seen { // sorted below
		if id.Shard == shard && last.Order() >= from {
			all = append(all, Entry{id.Producer, last})
		}
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Order(), b.Order()) })
	return all, p.forgottenMs
}

// Entry is a producer with its last batch.
type Entry struct {
	Producer stream.ProducerID
	Batch
}

// Find returns a producer's last published batch, and the time of the latest batch that may have been
// forgotten for lack of memory. It is safe for concurrent use.
func (p *Window) Find(id ID) (last Batch, known bool, forgottenMs int64) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	last, known = p.seen[id]
	return last, known, p.forgottenMs
}

const (
	rowVersion     = 1
	adoptedVersion = 2 // with AdoptedAt
)

// Encode returns the value of a producer row.
func (l *Batch) Encode() []byte {
	dst := append(make([]byte, 0, 40), rowVersion)
	for _, v := range [...]uint64{l.Epoch, l.Sequence, uint64(l.First), uint64(l.Count), uint64(l.ArrivedMs), uint64(l.LivedMs)} {
		dst = binary.AppendUvarint(dst, v)
	}
	if l.AdoptedAt != 0 {
		dst[0] = adoptedVersion
		dst = binary.AppendUvarint(dst, uint64(l.AdoptedAt))
	}
	return dst
}

// DecodeBatch decodes the value of a producer row.
func DecodeBatch(b []byte) (Batch, error) {
	r := varint.NewReader(b)
	v := r.Byte()
	if v != rowVersion && v != adoptedVersion {
		return Batch{}, fmt.Errorf("producer row: version %d is unknown", v)
	}
	l := Batch{Epoch: r.Uint64(), Sequence: r.Uint64(), First: stream.Position(r.Uint64()), Count: r.Uint32(), ArrivedMs: r.Int64(), LivedMs: r.Int64()}
	if v == adoptedVersion {
		l.AdoptedAt = stream.Position(r.Uint64())
	}
	if r.Failed() || r.Len() != 0 {
		return Batch{}, errors.New("producer row: malformed")
	}
	return l, nil
}
