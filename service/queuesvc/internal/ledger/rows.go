package ledger

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// rowVersion is the first byte of every value; see docs/internals/formats/queues.md.
const rowVersion = 1

// Flush returns the changes since the last call. Unless the caller commits them, it must discard the
// ledger.
func (l *Ledger) Flush() (t kv.Txn) {
	l.park(&t)
	for _, key := range slices.Sorted(maps.Keys(l.unparked)) {
		t.Delete = append(t.Delete, []byte(key))
	}
	for _, p := range l.dirtyPages {
		l.flushPage(&t, p)
	}
	for _, s := range l.dirtyShards {
		if s.dirty = false; s.dropped && !s.unfinished() {
			t.Delete = append(t.Delete, l.keys.shard(s.index))
			delete(l.shards, s.index)
			continue
		}
		t.Put = append(t.Put, kv.Put{Key: l.keys.shard(s.index), Value: s.encode()})
	}
	t.Put = append(t.Put, kv.Put{Key: l.keys.Head(), Value: l.Head.encode()})
	l.dirtyPages, l.dirtyShards = nil, nil
	clear(l.unparked)
	return t
}

func (l *Ledger) flushPage(t *kv.Txn, p *Page) {
	key := l.keys.page(rowPage, p.lane, p.shard.index, p.number)
	if len(p.spans) == 0 {
		if p.stored {
			t.Delete = append(t.Delete, key)
		}
		l.unschedule(p)
		delete(p.shard.pages[p.lane], p.number)
		return
	}
	p.dirty, p.stored = false, true
	t.Put = append(t.Put, kv.Put{Key: key, Value: encodeSpans(p.spans)})
	if cap(p.spans) > 4*len(p.spans) { // one stuck record must not keep the memory of its neighbours
		p.spans = slices.Clone(p.spans)
	}
}

func (h *Head) counters() [8]*uint64 {
	return [...]*uint64{&h.Serial, &h.Received, &h.Redelivered, &h.Acknowledged, &h.DeadLettered, &h.Restored, &h.Discarded, &h.Expired}
}

func (h *Head) encode() []byte {
	b := append(append(make([]byte, 0, 64), rowVersion), h.Secret[:]...)
	b = varint.Append(b, uint64(h.ClockMs), uint64(h.WallMs))
	for _, c := range h.counters() {
		b = varint.Append(b, *c)
	}
	return b
}

func (s *shard) encode() []byte {
	return varint.Append([]byte{rowVersion}, uint64(s.next), uint64(s.oldestMs), s.parked[Live], s.parked[Dead], s.parkedDelivery)
}

func (s *shard) decode(v *varint.Reader) {
	s.next, s.oldestMs = stream.Position(v.Int64()), v.Int64()
	s.parked, s.parkedDelivery = [2]uint64{v.Uint64(), v.Uint64()}, v.Uint64()
}

func readSpan(v *varint.Reader, page uint64) span {
	base := stream.Position(page * pageSize)
	s := span{first: base + stream.Position(v.Byte()), end: base + stream.Position(v.Byte()) + 1}
	s.State = State{Delivery: v.Uint64(), DeadlineMs: v.Int64(), FirstReceivedMs: v.Int64(), Receives: v.Uint32()}
	return s
}

func encodeSpans(spans []span) []byte {
	b := append(make([]byte, 0, 1+20*len(spans)), rowVersion)
	for _, s := range spans {
		b = append(b, byte(s.first), byte(s.end-1))
		b = varint.Append(b, s.Delivery, uint64(s.DeadlineMs), uint64(s.FirstReceivedMs), uint64(s.Receives))
	}
	return b
}

func corrupt(row kv.Item) error {
	return stream.Errorf(stream.CodeCorrupt, "row %x of the queue's delivery state is corrupt, or a newer version of Runnel wrote it", row.Key)
}

// rowReader reads the key and the value of a row.
type rowReader struct {
	kind       byte
	key, value varint.Reader
}

func readRow(row kv.Item) *rowReader {
	r := &rowReader{key: varint.NewReader(row.Key), value: varint.NewReader(row.Value)}
	r.key.Fixed64()
	r.kind = r.key.Byte()
	r.value.Require(r.value.Byte() == rowVersion)
	return r
}

func (r *rowReader) shardIndex() uint32 {
	var b [4]byte
	r.key.Fill(b[:])
	return binary.BigEndian.Uint32(b[:])
}

func (r *rowReader) complete() bool {
	return !r.key.Failed() && !r.value.Failed() && r.key.Len()+r.value.Len() == 0
}

// Load adds a row to a new ledger. The caller must pass all rows of Keys.Resident, in order.
func (l *Ledger) Load(row kv.Item) error {
	r := readRow(row)
	switch v := &r.value; r.kind {
	case rowHead:
		v.Fill(l.Secret[:])
		l.ClockMs, l.WallMs = v.Int64(), v.Int64()
		for _, c := range l.counters() {
			*c = v.Uint64()
		}
	case rowShard:
		s := l.shard(r.shardIndex())
		s.decode(v)
		for _, in := range Lanes {
			l.lanes[in].parked += s.parked[in]
		}
	default:
		p, _, err := l.loadSpans(row, rowPage)
		if err == nil {
			p.stored, p.dirty, l.dirtyPages = true, false, nil
		}
		return err
	}
	if !r.complete() {
		return corrupt(row)
	}
	return nil
}

// loadSpans inserts the spans of a page's row or a parked row.
func (l *Ledger) loadSpans(row kv.Item, kind byte) (p *Page, records uint64, err error) {
	r := readRow(row)
	in, sh, number := Lane(r.key.Byte()), l.shards[r.shardIndex()], r.key.Fixed64()
	if kind == rowParked {
		r.key.Fixed64()
	}
	if r.kind != kind || in > Dead || sh == nil || number > pageOf(sh.next) {
		return nil, 0, corrupt(row)
	}
	p = l.page(in, sh, number)
	for v := &r.value; v.Len() > 0; {
		s := readSpan(v, number)
		if v.Require(s.first < s.end && s.end <= sh.next && !sh.overlaps(s) && (kind == rowPage || s.DeadlineMs == 0)) {
			l.insert(p, s)
			records += uint64(s.count())
		}
	}
	if !r.complete() || records == 0 {
		return nil, 0, corrupt(row)
	}
	return p, records, nil
}

func (s *shard) overlaps(other span) bool {
	for _, pages := range s.pages {
		if p := pages[pageOf(other.first)]; p != nil {
			if i := p.search(other.first); i < len(p.spans) && p.spans[i].first < other.end {
				return true
			}
		}
	}
	return false
}
