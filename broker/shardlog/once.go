package shardlog

import (
	"time"

	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// OncePart is a batch that is stored once, as a part of a block.
type OncePart struct {
	Block       uint32 // its place among the blocks of the entry
	From, Count uint32 // its records in the block
	Producer    stream.ProducerID
	Epoch       uint64
	Sequence    uint64
}

// Stored is where a batch is: its records follow each other without a gap.
type Stored struct {
	First     stream.Position
	ArrivedMs int64
}

// A batch may be older than its producer says: it was on its way through other nodes and
// waited there, and clocks run apart, the group's by up to 1 % on purpose.
const (
	onceOnItsWay = time.Minute
	onceDrift    = 50 // one part in so many
)

// FindOnce tells what became of a batch of so many records that is stored once. The
// leader asks, when nothing of the producer is under way: then what is published is all
// there is. Neither stored nor an error: it is not there, and never was. Errors: CodeFenced
// if the producer has a later life, CodeForgotten if it may have been stored and is not
// remembered.
func (m *Machine) FindOnce(id stream.ShardID, o *stream.Once, records int) (at Stored, stored bool, err error) {
	last, known, forgottenMs := m.producers.Find(dedup.ID{Shard: id, Producer: o.Producer})
	s, _ := m.Shard(id)
	if s.Move != nil {
		// A row from an earlier stay says nothing about later batches.
		known = known && (last.Order() >= s.Move.AdoptedAt || last.Holds(o.Epoch, o.Sequence))
		forgottenMs = max(forgottenMs, s.Move.ForgottenMs)
	}
	switch {
	case s.Phase == Moved, planted.On(planted.StoredTwice): // only the shard's head knows
		return at, false, nil
	case !known && o.Age == 0:
		return at, false, nil
	case !known:
		if age := oldestMs(o.Age); (age >= m.producers.KeptMs || m.lived()-age <= forgottenMs) && !planted.On(planted.ForgottenAsNew) {
			return at, false, errForgotten
		}
		return at, false, nil
	case o.Epoch < last.Epoch && !planted.On(planted.NoFence):
		return at, false, stream.Errorf(stream.CodeFenced, "the producer is fenced: its current epoch is %d, but this request has epoch %d", last.Epoch, o.Epoch)
	case !last.Holds(o.Epoch, o.Sequence):
		return at, false, nil
	case o.Sequence < last.Sequence:
		return at, false, errForgotten
	case int(last.Count) != records:
		return at, false, stream.Errorf(stream.CodeInvalidArgument, "batch %d was stored with %d records, but the retry has %d", o.Sequence, last.Count, records)
	}
	return Stored{First: last.First, ArrivedMs: last.ArrivedMs}, true, nil
}

// oldestMs is for how long a batch of that age may have been stored.
func oldestMs(age time.Duration) int64 {
	return (age.Milliseconds()/onceDrift + age.Milliseconds()) + onceOnItsWay.Milliseconds()
}

func (m *Machine) lived() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.public.livedMs
}

var errForgotten = stream.Errorf(stream.CodeForgotten, "the batch is older than the producer's deduplication window; it may have been stored")

// partsOf takes the parts of a block off the list.
func partsOf(once *[]OncePart, block int) []OncePart {
	all := *once
	n := 0
	for n < len(all) && int(all[n].Block) == block {
		n++
	}
	*once = all[n:]
	return all[:n]
}

func (c Append) encode(dst []byte) []byte {
	if len(c.Marks) > 0 {
		dst = varint.AppendSized(dst, c.Marks)
	}
	if len(c.Copied) > 0 || len(c.Marks) > 0 {
		dst = putList(dst, c.Copied, shardstate.PutCopiedBlock)
	}
	if len(c.Once) == 0 {
		return dst
	}
	dst = putUint(dst, len(c.Once))
	for _, p := range c.Once {
		dst = putUint(putUint(putUint(dst, p.Block), p.From), p.Count)
		dst = putUint(putUint(append(dst, p.Producer[:]...), p.Epoch), p.Sequence)
	}
	return dst
}

func decodeAppend(r *reader) Append {
	if r.Len() == 0 {
		return Append{}
	}
	c := Append{Once: make([]OncePart, r.Count(5+len(stream.ProducerID{})))}
	for i := range c.Once {
		c.Once[i] = OncePart{Block: r.Uint32(), From: r.Uint32(), Count: r.Uint32(), Producer: r.producer(), Epoch: r.Uint64(), Sequence: r.Uint64()}
	}
	r.Require(len(c.Once) > 0)
	return c
}

func (r *reader) producer() (id stream.ProducerID) {
	r.Fill(id[:])
	return id
}

// checkOnce rejects a block with a batch that its shard already has. The leader checks before it
// proposes, so that a duplicate does not cause the other batches in its block to be rejected.
func (m *Machine) checkOnce(shard stream.ShardID, parts []OncePart) error {
	for _, p := range parts {
		if m.producers.Has(dedup.ID{Shard: shard, Producer: p.Producer}, p.Epoch, p.Sequence) {
			return errRepeated
		}
	}
	return nil
}

var errRepeated = stream.Errorf(stream.CodeUnavailable, "a duplicate batch was submitted; this batch was not stored")
