package shardstate

import (
	"cmp"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Mirror is the state of a shard that a mirror has filled or stopped. It is immutable, and nil for most shards.
//
// A copied record has two positions and two arrival times. The group stores, indexes and removes it by those
// that it has assigned, as it does any record. Readers see only those of the source.
type Mirror struct {
	State mirror.State `json:"State"`
	Epoch uint32       `json:"Epoch"`

	// These describe the latest Run of copied records.
	StoredAfter stream.Position `json:"StoredAfter,omitempty"`
	StoredLast  stream.Position `json:"StoredLast"`
	First       stream.Position `json:"First"`
	Last        mirror.Place    `json:"Last"`
	// Earlier is nil unless the shard has rejoined a mirror. The pointer keeps this released type comparable.
	Earlier *EarlierRuns `json:"Earlier,omitempty"`

	Records uint64 `json:"Records"` // ever copied
	// FloorMs is like ShardLife.FloorMs, for the arrival times of the source.
	FloorMs int64 `json:"FloorMs"`
}

// Get returns *m, or its equivalent for nil.
func (m *Mirror) Get() Mirror {
	if m == nil {
		return Mirror{}
	}
	return *m
}

// Copying reports whether the shard is a copy that has not been promoted.
func (m *Mirror) Copying() bool { return m != nil && m.State == mirror.Copying }

// Visible returns the state with the positions and times that readers see.
func Visible(s ShardState) ShardState {
	m := s.Mirror
	if !m.HasCopies() {
		return s
	}
	if s.LastArrivalMs >= s.FloorMs { // the group applies its own floor to the stored times
		s.FloorMs = m.FloorMs
	}
	first, last := m.Oldest(), m.latest()
	if earlier := m.earlier(); last.Empty() {
		last = earlier[len(earlier)-1]
	}
	if first.StoredAfter == 0 {
		s.FirstPosition = first.First
	}
	if s.LastPosition == last.StoredLast {
		s.LastPosition, s.LastArrivalMs = last.Last.Position, last.Last.ArrivedMs
	}
	return s
}

// CopiedBlock marks a block of an entry as copied records.
type CopiedBlock struct {
	Block uint32          // its index among the blocks of the entry
	After stream.Position // the block is rejected unless this is the shard's last copied record
	First stream.Position
	Last  mirror.Place
}

// ErrCopyConflict rejects copied records that do not follow the shard's last one.
var ErrCopyConflict = stream.Errorf(stream.CodeFenced, "the shard has changed since the mirror read its progress")

// Rejects returns why the shard does not take a block, or nil. copied is nil for records that were put.
func (m *Mirror) Rejects(copied *CopiedBlock) error {
	switch {
	case copied == nil && (m == nil || m.State == mirror.Writable):
		return nil
	case copied == nil:
		return m.State.ReadOnly("The stream")
	case !m.Copying() || copied.After != m.Last.Position:
		return ErrCopyConflict
	}
	return nil
}

// WithBlock returns the state after a block that is stored with header h.
func (m *Mirror) WithBlock(b *CopiedBlock, h *stream.BlockHeader) *Mirror {
	next := *m
	next.First, next.Last, next.StoredLast = cmp.Or(m.First, b.First), b.Last, h.First+stream.Position(h.Count)-1
	next.Records += uint64(h.Count)
	return &next
}

// WithFloor returns the state in which what has expired under a retention stays hidden. A copy that is behind
// goes by the time of its last record, because the source may have raised its retention soon after that.
func (m *Mirror) WithFloor(nowMs, retentionMs int64) *Mirror {
	if m == nil {
		return nil
	}
	if m.Copying() {
		nowMs = min(nowMs, m.Last.ArrivedMs)
	}
	next := *m
	next.FloorMs = max(m.FloorMs, nowMs-retentionMs)
	return &next
}

// RoleChange is the argument of the command that changes who may write to shards.
type RoleChange struct {
	State mirror.State
	Epoch uint32
	Floor stream.Position // from which a promoted copy continues
}

// uncopiedGap exceeds the positions that a source issues in the time by which a copy is behind.
const uncopiedGap = 1 << 40

// Apply changes a shard, and returns the least position that the group may assign from now on.
func (c RoleChange) Apply(s *ShardLife) (floor stream.Position) {
	m := s.Mirror.Get()
	if c.Epoch <= m.Epoch || c.State == mirror.Copying && s.Phase != Prepared {
		return 0
	}
	if m.Copying() && c.State != mirror.Copying {
		if floor = c.Floor; floor <= m.Last.Position {
			floor = m.Last.Position + uncopiedGap
		}
		s.ArrivalFloorMs = max(s.ArrivalFloorMs, m.Last.ArrivedMs)
	}
	m.State, m.Epoch = c.State, c.Epoch
	s.Mirror = &m
	return floor
}

// PutRoleChange appends a RoleChange.
func PutRoleChange(dst []byte, c RoleChange) []byte {
	return varint.Append(dst, uint64(c.State), uint64(c.Epoch), uint64(c.Floor))
}

// ReadRoleChange reverses PutRoleChange.
func ReadRoleChange(r *staterows.Reader) RoleChange {
	return RoleChange{State: readState(r), Epoch: r.Uint32(), Floor: r.Position()}
}

// PutCopiedBlock appends a CopiedBlock.
func PutCopiedBlock(dst []byte, b CopiedBlock) []byte {
	return putPlace(varint.Append(dst, uint64(b.Block), uint64(b.After), uint64(b.First)), b.Last)
}

// ReadCopiedBlock reverses PutCopiedBlock.
func ReadCopiedBlock(r *staterows.Reader) CopiedBlock {
	return CopiedBlock{Block: r.Uint32(), After: r.Position(), First: r.Position(), Last: readPlace(r)}
}

func putMirror(dst []byte, m *Mirror) []byte {
	return putPlace(varint.Append(dst, uint64(m.State), uint64(m.Epoch), uint64(m.StoredLast), uint64(m.FloorMs), m.Records, uint64(m.First)), m.Last)
}

func readMirror(r *staterows.Reader) *Mirror {
	m := &Mirror{State: readState(r), Epoch: r.Uint32()}
	m.StoredLast, m.FloorMs, m.Records, m.First, m.Last = r.Position(), r.Int64(), r.Uint64(), r.Position(), readPlace(r)
	return m
}

func readState(r *staterows.Reader) mirror.State {
	return mirror.State(r.AtMost(uint64(mirror.Stopped)))
}

func putPlace(dst []byte, p mirror.Place) []byte {
	return varint.AppendSized(varint.Append(dst, uint64(p.Position), uint64(p.ArrivedMs)), p.Number)
}

func readPlace(r *staterows.Reader) mirror.Place {
	return mirror.Place{Position: r.Position(), ArrivedMs: r.Int64(), Number: r.Text()}
}
