// Package rowform encodes, reads and checks the rows of key-value groups. docs/internals/formats/kv.md draws them.
package rowform

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/runnel-io/runnel/kv/internal/eventform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const rowVersion = 1

// Row is the value stored under one key. On disk it has a version before it and, after it, a
// checksum that also covers the key.
type Row interface {
	Encode(e *Encoder)
	// Decode may keep slices of the input.
	Decode(d *Decoder)
}

// Group holds a group's counters.
type Group struct {
	Revision  uint64 // the last one issued
	LastEvent uint64 // events are numbered across all outboxes
	Outboxes  uint64 // how many exist
}

type Item struct {
	Revision uint64
	Value    []byte
}

type Event stream.Record

// Outbox exists while an outbox has events.
type Outbox struct {
	// Revision changes when the outbox is created and with each new batch, but not when events
	// are added. It fences relays, and is the sequence number with which the batch is put.
	Revision uint64
	Head     uint64 // no event has a lower number; lets a scan skip the deleted ones
	Events   uint64
	Bytes    uint64 // sum of EventCost
	Batch    Batch
}

// Batch is the oldest events of an outbox, assigned to shards. It is replicated before any of it is
// sent, so that every later leader repeats exactly the same idempotent puts.
type Batch struct {
	Parts    []Part // empty if there is no batch
	Producer stream.ProducerID
	Stream   stream.StreamID // the incarnation whose shards the parts name
}

// Part is the events of a batch that go to one shard, in one idempotent put.
type Part struct {
	Shard  uint32
	From   stream.Position // the records cannot have been stored before this position
	Bytes  uint64          // sum of EventCost
	Events []uint64        // ascending
}

// RecordOverhead covers the framing of a row, or of a record in a put.
const RecordOverhead = 64

// EventCost is what an event counts against its outbox's limit. It includes the row's overhead.
func EventCost(r stream.Record) uint64 { return uint64(r.Size()) + RecordOverhead }

func (r *Group) Encode(e *Encoder) {
	e.Uint(r.Revision)
	e.Uint(r.LastEvent)
	e.Uint(r.Outboxes)
}

func (r *Group) Decode(d *Decoder) { *r = Group{d.Uint64(), d.Uint64(), d.Uint64()} }

func (r *Item) Encode(e *Encoder) {
	e.Uint(r.Revision)
	e.B = append(e.B, r.Value...)
}

func (r *Item) Decode(d *Decoder) { *r = Item{d.Uint64(), d.Rest()} }

func (r *Event) Encode(e *Encoder) {
	e.String(r.PartitionKey)
	e.B = append(e.B, r.Data...)
}

func (r *Event) Decode(d *Decoder) {
	if *r = (Event{d.Text(), d.Rest()}); r.PartitionKey == "" && !eventform.IsSealed(stream.Record(*r)) {
		_, ok := eventform.Unpack(make([]stream.Record, 0, eventform.MaxPackedRecords), stream.Record(*r))
		d.Require(ok)
	}
}

func (r *Outbox) Encode(e *Encoder) {
	e.Uint(r.Revision)
	e.Uint(r.Head)
	e.Uint(r.Events)
	e.Uint(r.Bytes)
	e.Batch(r.Batch)
}

func (r *Outbox) Decode(d *Decoder) {
	*r = Outbox{d.Uint64(), d.Uint64(), d.Uint64(), d.Uint64(), d.Batch()}
}

func (e *Encoder) Batch(b Batch) {
	EncodeList(e, b.Parts, func(p Part) {
		e.Uint(uint64(p.Shard))
		e.Uint(uint64(p.From))
		e.Uint(p.Bytes)
		var last uint64
		EncodeList(e, p.Events, func(event uint64) { e.Uint(event - last); last = event })
	})
	if len(b.Parts) > 0 {
		e.B = append(e.B, b.Producer[:]...)
		e.Uint(uint64(b.Stream))
	}
}

func (d *Decoder) Batch() (b Batch) {
	b.Parts = DecodeList(d, func() Part {
		var last uint64
		p := Part{
			Shard: d.Uint32(), From: stream.Position(d.Uint64()), Bytes: d.Uint64(),
			Events: DecodeList(d, func() uint64 { last += d.Uint64(); return last }),
		}
		d.Require(len(p.Events) > 0)
		return p
	})
	if len(b.Parts) > 0 {
		d.Fill(b.Producer[:])
		b.Stream = stream.StreamID(d.Uint64())
	}
	return b
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func rowChecksum(k, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(k, castagnoli), castagnoli, body)
}

// Encode returns the stored form of r, in e's buffer.
func Encode(e *Encoder, k []byte, r Row) []byte {
	e.B = append(e.B[:0], rowVersion)
	r.Encode(e)
	e.B = binary.LittleEndian.AppendUint32(e.B, rowChecksum(k, e.B))
	return e.B
}

// Decode fills r, which may then alias v. Its errors match storage.ErrCorrupt.
func Decode(k, v []byte, r Row) error {
	end := len(v) - crc32.Size
	if end < 1 || binary.LittleEndian.Uint32(v[end:]) != rowChecksum(k, v[:end]) {
		return fmt.Errorf("%w: key-value row %.64x fails its checksum", storage.ErrCorrupt, k)
	}
	if v[0] != rowVersion {
		return fmt.Errorf("%w: key-value row %.64x has unknown version %d", storage.ErrCorrupt, k, v[0])
	}
	d := NewDecoder(v[1:end:end])
	r.Decode(d)
	if err := d.Finish(); err != nil {
		return fmt.Errorf("%w: key-value row %.64x: %w", storage.ErrCorrupt, k, err)
	}
	return nil
}

// Load fills r with a copy of the row at k, and leaves it unchanged if there is none.
func Load(from storage.Reader, k []byte, r Row) (found bool, err error) {
	v, closer, err := from.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, errors.Join(Decode(k, bytes.Clone(v), r), closer.Close())
}

// ErrStop ends Scan early without an error.
var ErrStop = errors.New("stop scanning")

// Scan calls each for the rows in span, as they were at one moment. k and v are valid only
// during the call.
func Scan(from storage.Reader, span storage.Span, reverse bool, each func(k, v []byte) error) (err error) {
	if bytes.Compare(span.Lo, span.Hi) >= 0 {
		return nil
	}
	it, err := from.NewIter(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	first, next := it.First, it.Next
	if reverse {
		first, next = it.Last, it.Prev
	}
	for ok := first(); ok; ok = next() {
		if err := each(it.Key(), it.Value()); errors.Is(err, ErrStop) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return it.Error()
}

func Span(lo, hi []byte) storage.Span { return storage.Span{Lo: lo, Hi: hi} }

func GroupKey(group uint32) []byte { return key.GroupState(group, "kv") }

// Check returns an error unless k and v are an intact row of a key-value group.
func Check(k, v []byte) error {
	_, err := Parse(k, v)
	return err
}

// Parse decodes any row of a key-value group. The result may alias v.
func Parse(k, v []byte) (Row, error) {
	var r Row
	if _, _, _, err := key.ParseKVItem(k); err == nil {
		r = &Item{}
	} else if _, _, _, _, err := key.ParseKVEvent(k); err == nil {
		r = &Event{}
	} else if _, _, _, err := key.ParseKVOutbox(k); err == nil {
		r = &Outbox{}
	} else if group, ok := key.GroupOf(k); ok && bytes.Equal(k, GroupKey(group)) {
		r = &Group{}
	} else if _, ok := parseSlotKey(k); ok {
		r = &Slot{}
	} else {
		return nil, fmt.Errorf("%w: %.64x is not a key of the key-value store", storage.ErrCorrupt, k)
	}
	return r, Decode(k, v, r)
}
