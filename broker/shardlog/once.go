package shardlog

import (
	"time"

	"github.com/runnel-io/runnel/internal/planted"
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
	last, known, forgottenMs := m.producers.find(producerID{id, o.Producer})
	switch {
	case planted.On(planted.StoredTwice):
		return at, false, nil
	case !known && o.Age == 0:
		return at, false, nil
	case !known:
		if age := oldestMs(o.Age); (age >= m.producers.keptMs || m.lived()-age <= forgottenMs) && !planted.On(planted.ForgottenAsNew) {
			return at, false, errForgotten
		}
		return at, false, nil
	case o.Epoch < last.epoch && !planted.On(planted.NoFence):
		return at, false, stream.Errorf(stream.CodeFenced, "the producer is fenced: its current epoch is %d, but this request has epoch %d", last.epoch, o.Epoch)
	case !last.holds(o.Epoch, o.Sequence):
		return at, false, nil
	case o.Sequence < last.sequence:
		return at, false, errForgotten
	case int(last.count) != records:
		return at, false, stream.Errorf(stream.CodeInvalidArgument, "batch %d was stored with %d records, but the retry has %d", o.Sequence, last.count, records)
	}
	return Stored{First: last.first, ArrivedMs: last.arrivedMs}, true, nil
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

func decodeAppend(r *reader) Command {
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

// A producer row is a lastBatch.
func (l *lastBatch) encode() []byte {
	dst := append(make([]byte, 0, 40), rowVersion)
	dst = putUint(putUint(dst, l.epoch), l.sequence)
	dst = putUint(putUint(dst, uint64(l.first)), l.count)
	return putUint(putUint(dst, l.arrivedMs), l.livedMs)
}

func decodeLastBatch(b []byte) (lastBatch, error) {
	r := newReader(b)
	if err := r.version("producer row"); err != nil {
		return lastBatch{}, err
	}
	l := lastBatch{epoch: r.Uint64(), sequence: r.Uint64(), first: r.position(), count: r.Uint32(), arrivedMs: r.Int64(), livedMs: r.Int64()}
	return l, r.end("producer row")
}
