package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// An entry moves every shard that it has a block of. To write the row of each of them again
// would cost most where blocks are small, so it writes one row that says where all of them
// stand. The next moveWindow entries keep it; the one that takes its place writes the rows of
// those shards that have not moved since. All of this depends on the entries alone, not
// on how they were applied together, so that replicas have the same rows.
const moveWindow = 64

// moves remembers which shards the last entries have moved, by the place of the entry.
type moves [moveWindow][]*shard

// movesKey sorts behind the group's row: a restore looks for that among the first.
func movesKey(group uint32, entry uint64) []byte {
	return key.GroupState(group, fmt.Sprintf("shardmoves%02d", entry%moveWindow))
}

// settle writes the rows of shards that nobody has moved for moveWindow entries, and frees
// the place for the entry that is being applied.
func (m *Machine) settle() {
	at := m.state.entries % moveWindow
	for _, s := range m.moves[at] {
		if s.movedBy+moveWindow == m.state.entries {
			m.touch(s)
		}
	}
	clear(m.moves[at])
	m.moves[at] = m.moves[at][:0]
}

// move marks a shard as moved by the entry that is being applied.
func (m *Machine) move(s *shard) {
	if s.movedBy != m.state.entries {
		s.movedBy = m.state.entries
		at := m.state.entries % moveWindow
		m.moves[at] = append(m.moves[at], s)
	}
}

// writeMoves puts the row of the entry that was applied into the batch.
func (m *Machine) writeMoves(b *storage.Batch, ms int64) {
	moved := m.moves[m.state.entries%moveWindow]
	if len(moved) == 0 {
		return
	}
	m.buf = encodeMoves(m.buf[:0], m.state.entries, ms, moved)
	b.Set(movesKey(m.group, m.state.entries), m.buf)
}

func encodeMoves(dst []byte, entries uint64, ms int64, moved []*shard) []byte {
	dst = append(dst, rowVersion)
	dst = putUint(dst, entries)
	dst = putUint(dst, ms)
	dst = putUint(dst, len(moved))
	for _, s := range moved {
		dst = putShard(dst, s.ID)
		dst = putUint(dst, uint64(s.LastPosition))
		dst = putUint(dst, s.Records)
		dst = putUint(dst, s.Bytes)
		dst = putUint(append(dst, s.last.Class), s.last.Segment)
	}
	return dst
}

// restoreMoves takes up where the last entries have left the shards.
func (m *Machine) restoreMoves(r storage.Reader) error {
	first := m.state.entries - min(m.state.entries, moveWindow) + 1
	for n := first; n <= m.state.entries; n++ {
		v, ok, err := get(r, movesKey(m.group, n))
		if err == nil && ok {
			err = m.restoreMove(n, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreMove reads the row in the place of entry n, which may be of an earlier one.
func (m *Machine) restoreMove(n uint64, v []byte) error {
	const what = "moves row"
	r := newReader(v)
	if err := r.Version(what); err != nil {
		return err
	}
	if by := r.Uint64(); by != n {
		if !r.Failed() && by < n && by%moveWindow == n%moveWindow {
			return nil
		}
		return fmt.Errorf("%s of entry %d: %w", what, n, errMalformed)
	}
	ms := r.Int64()
	at := n % moveWindow
	for range r.Count(7) {
		id, last, records, bytes := r.Shard(), r.Position(), r.Uint64(), r.Uint64()
		segment := SegmentID{Class: r.Byte(), Segment: r.Uint64()}
		s := m.shards[id]
		if s == nil || s.FirstPosition == 0 { // purged since; perhaps prepared again
			continue
		}
		s.movedBy = n
		m.moves[at] = append(m.moves[at], s)
		if last > s.LastPosition { // else its row is newer
			s.LastPosition, s.LastArrivalMs, s.Records, s.Bytes, s.last = last, ms, records, bytes, segment
		}
	}
	return r.End(what)
}
