package kv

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

// row is the value stored under one key. On disk it has a version before it and, after it, a
// checksum that also covers the key.
type row interface {
	encode(e *encoder)
	// decode may keep slices of the input.
	decode(d *decoder)
}

// groupRow holds a group's counters.
type groupRow struct {
	revision  uint64 // the last one issued
	lastEvent uint64 // events are numbered across all outboxes
	outboxes  uint64 // how many exist
}

type itemRow struct {
	revision uint64
	value    []byte
}

type eventRow stream.Record

// outboxID names the outbox that holds a partition's events for one stream.
type outboxID struct {
	partition Partition
	stream    string
}

// outboxRow exists while an outbox has events.
type outboxRow struct {
	// revision changes when the outbox is created and with each advanceCommand, but not when events
	// are added. It fences relays, and is the sequence number with which the batch is put.
	revision uint64
	head     uint64 // no event has a lower number; lets a scan skip the deleted ones
	events   uint64
	bytes    uint64 // sum of eventCost
	batch    batch
}

// batch is the oldest events of an outbox, assigned to shards. It is replicated before any of it is
// sent, so that every later leader repeats exactly the same idempotent puts.
type batch struct {
	parts    []part // empty if there is no batch
	producer stream.ProducerID
	stream   stream.StreamID // the incarnation whose shards the parts name
}

// part is the events of a batch that go to one shard, in one idempotent put.
type part struct {
	shard  uint32
	from   stream.Position // the records cannot have been stored before this position
	bytes  uint64          // sum of eventCost
	events []uint64        // ascending
}

// recordOverhead covers the framing of a row, or of a record in a put.
const recordOverhead = 64

// eventCost is what an event counts against its outbox's limit. It includes the row's overhead.
func eventCost(r stream.Record) uint64 { return uint64(r.Size()) + recordOverhead }

func (r *groupRow) encode(e *encoder) {
	e.uint(r.revision)
	e.uint(r.lastEvent)
	e.uint(r.outboxes)
}

func (r *groupRow) decode(d *decoder) { *r = groupRow{d.Uint64(), d.Uint64(), d.Uint64()} }

func (r *itemRow) encode(e *encoder) {
	e.uint(r.revision)
	e.b = append(e.b, r.value...)
}

func (r *itemRow) decode(d *decoder) { *r = itemRow{d.Uint64(), d.Rest()} }

func (r *eventRow) encode(e *encoder) {
	e.string(r.PartitionKey)
	e.b = append(e.b, r.Data...)
}

func (r *eventRow) decode(d *decoder) {
	if *r = (eventRow{d.Text(), d.Rest()}); r.PartitionKey == "" && !eventform.IsSealed(stream.Record(*r)) {
		_, ok := eventform.Unpack(make([]stream.Record, 0, MaxPackedRecords), stream.Record(*r))
		d.Require(ok)
	}
}

func (r *outboxRow) encode(e *encoder) {
	e.uint(r.revision)
	e.uint(r.head)
	e.uint(r.events)
	e.uint(r.bytes)
	e.batch(r.batch)
}

func (r *outboxRow) decode(d *decoder) {
	*r = outboxRow{d.Uint64(), d.Uint64(), d.Uint64(), d.Uint64(), d.batch()}
}

func (e *encoder) batch(b batch) {
	encodeList(e, b.parts, func(p part) {
		e.uint(uint64(p.shard))
		e.uint(uint64(p.from))
		e.uint(p.bytes)
		var last uint64
		encodeList(e, p.events, func(event uint64) { e.uint(event - last); last = event })
	})
	if len(b.parts) > 0 {
		e.b = append(e.b, b.producer[:]...)
		e.uint(uint64(b.stream))
	}
}

func (d *decoder) batch() (b batch) {
	b.parts = decodeList(d, func() part {
		var last uint64
		p := part{
			shard: d.Uint32(), from: stream.Position(d.Uint64()), bytes: d.Uint64(),
			events: decodeList(d, func() uint64 { last += d.Uint64(); return last }),
		}
		d.Require(len(p.events) > 0)
		return p
	})
	if len(b.parts) > 0 {
		d.Fill(b.producer[:])
		b.stream = stream.StreamID(d.Uint64())
	}
	return b
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func rowChecksum(k, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(k, castagnoli), castagnoli, body)
}

// encodeRow returns the stored form of r, in e's buffer.
func encodeRow(e *encoder, k []byte, r row) []byte {
	e.b = append(e.b[:0], rowVersion)
	r.encode(e)
	e.b = binary.LittleEndian.AppendUint32(e.b, rowChecksum(k, e.b))
	return e.b
}

// decodeRow fills r, which may then alias v. Its errors match storage.ErrCorrupt.
func decodeRow(k, v []byte, r row) error {
	end := len(v) - crc32.Size
	if end < 1 || binary.LittleEndian.Uint32(v[end:]) != rowChecksum(k, v[:end]) {
		return fmt.Errorf("%w: key-value row %.64x fails its checksum", storage.ErrCorrupt, k)
	}
	if v[0] != rowVersion {
		return fmt.Errorf("%w: key-value row %.64x has unknown version %d", storage.ErrCorrupt, k, v[0])
	}
	d := newDecoder(v[1:end:end])
	r.decode(d)
	if err := d.finish(); err != nil {
		return fmt.Errorf("%w: key-value row %.64x: %w", storage.ErrCorrupt, k, err)
	}
	return nil
}

// loadRow fills r with a copy of the row at k, and leaves it unchanged if there is none.
func loadRow(from storage.Reader, k []byte, r row) (found bool, err error) {
	v, closer, err := from.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, errors.Join(decodeRow(k, bytes.Clone(v), r), closer.Close())
}

// errStop ends scanRows early without an error.
var errStop = errors.New("stop scanning")

// scanRows calls each for the rows in span, as they were at one moment. k and v are valid only
// during the call.
func scanRows(from storage.Reader, span storage.Span, reverse bool, each func(k, v []byte) error) (err error) {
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
		if err := each(it.Key(), it.Value()); errors.Is(err, errStop) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return it.Error()
}

func spanOf(lo, hi []byte) storage.Span { return storage.Span{Lo: lo, Hi: hi} }

func groupKey(group uint32) []byte { return key.GroupState(group, "kv") }

// span returns the storage keys of the items in r.
func (r Range) span(group uint32, p Partition) storage.Span {
	lo := key.KVItem(group, string(p), r.Start)
	if len(r.End) > 0 {
		return spanOf(lo, key.KVItem(group, string(p), r.End))
	}
	_, hi := key.KVItemBounds(group, string(p))
	return spanOf(lo, hi)
}

func (id outboxID) key(group uint32) []byte {
	return key.KVOutbox(group, string(id.partition), id.stream)
}

func (id outboxID) eventKey(group uint32, event uint64) []byte {
	return key.KVEvent(group, string(id.partition), id.stream, event)
}

// eventSpan returns the storage keys of the outbox's events, from the given number on.
func (id outboxID) eventSpan(group uint32, from uint64) storage.Span {
	_, hi := key.KVEventBounds(group, string(id.partition), id.stream)
	return spanOf(id.eventKey(group, from), hi)
}
