package shardstate

import (
	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/varint"
)

// Keep says what a shard stores beyond what its readers see, so that a deletion or a shorter retention can be undone.
// It is immutable, and nil for a shard that has never kept anything.
type Keep struct {
	Epoch  int64 `json:"Epoch"`
	Hidden bool  `json:"Hidden"` // its stream is deleted: it takes no records and serves no readers
	// Hours, unless it is 0, is the retention that the shard would have without the recent cuts. FloorMs and
	// MirrorFloorMs are the floors that it would have. Records are removed by these, and hidden by the shard's own.
	Hours         uint32 `json:"Hours"`
	FloorMs       int64  `json:"FloorMs"`
	MirrorFloorMs int64  `json:"MirrorFloorMs"`
}

// Hides reports whether the shard belongs to a deleted stream. k may be nil.
func (k *Keep) Hides() bool { return k != nil && k.Hidden && !planted.On(planted.UndoShowsDeleted) }

// Retains reports whether the shard stores records that its retention hides. k may be nil.
func (k *Keep) Retains() bool { return k != nil && k.Hours > 0 && !planted.On(planted.UndoTrimsKept) }

// Stored returns the shard with the retention and the floor by which its records are removed.
func Stored(s ShardLife) ShardLife {
	if s.Keep.Retains() {
		s.RetentionHours, s.FloorMs = s.Keep.Hours, s.Keep.FloorMs
	}
	return s
}

// RaiseFloor hides the records that arrived before a time for good. Undoing a retention cut does not bring them back.
func RaiseFloor(s *ShardLife, floorMs int64) {
	if s.FloorMs = max(s.FloorMs, floorMs); s.Keep.Retains() {
		k := *s.Keep
		k.FloorMs = max(k.FloorMs, floorMs)
		s.Keep = &k
	}
}

// KeepChange is the argument of the command that sets what shards keep.
type KeepChange struct {
	Epoch  int64 // a change that is not newer than the shard's last one has no effect
	Hidden bool
	Hours  uint32 // 0 lets the hidden records go
	// Restore first gives the shard the retention and the floors that it has kept.
	Restore bool
}

// Apply changes a shard at the group's time, and reports whether the change was new.
func (c KeepChange) Apply(s *ShardLife, nowMs int64) bool {
	var k Keep
	if s.Keep != nil {
		k = *s.Keep
	}
	if c.Epoch <= k.Epoch {
		return false
	}
	switch {
	case k.Hours == 0:
		k.FloorMs, k.MirrorFloorMs = s.FloorMs, s.Mirror.Get().FloorMs
	case c.Restore:
		s.RetentionHours, s.FloorMs, s.Mirror = k.Hours, k.FloorMs, s.Mirror.withFloorAt(k.MirrorFloorMs)
	case c.Hours > k.Hours: // as with any longer retention, what has expired stays expired
		keptMs := int64(k.Hours) * msPerHour
		k.FloorMs = max(k.FloorMs, nowMs-keptMs)
		k.MirrorFloorMs = s.Mirror.withFloorAt(k.MirrorFloorMs).WithFloor(nowMs, keptMs).Get().FloorMs
	}
	k.Epoch, k.Hidden, k.Hours = c.Epoch, c.Hidden, c.Hours
	s.Keep = &k
	return true
}

func (m *Mirror) withFloorAt(floorMs int64) *Mirror {
	if m == nil {
		return nil
	}
	next := *m
	next.FloorMs = floorMs
	return &next
}

func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// PutKeepChange appends a KeepChange.
func PutKeepChange(dst []byte, c KeepChange) []byte {
	return varint.Append(dst, c.Epoch, bit(c.Hidden), int64(c.Hours), bit(c.Restore))
}

// ReadKeepChange reverses PutKeepChange.
func ReadKeepChange(r *staterows.Reader) KeepChange {
	return KeepChange{Epoch: r.Int64(), Hidden: r.AtMost(1) == 1, Hours: r.Uint32(), Restore: r.AtMost(1) == 1}
}

func putKeep(dst []byte, k *Keep) []byte {
	return varint.Append(dst, k.Epoch, bit(k.Hidden), int64(k.Hours), k.FloorMs, k.MirrorFloorMs)
}

func readKeep(r *staterows.Reader) *Keep {
	return &Keep{Epoch: r.Int64(), Hidden: r.AtMost(1) == 1, Hours: r.Uint32(), FloorMs: r.Int64(), MirrorFloorMs: r.Int64()}
}
