// Package shardmap defines the shards of a stream as the metadata knows them, and the operations that
// change them. Package metadata stores this state, and exports its types.
package shardmap

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// Phase is where a shard is in its life. It only moves forward.
type Phase uint8

// Phases of a shard. The open shards of a stream tile the hash space in every
// observable state.
const (
	Planned Phase = iota + 1 // not in the map yet: its group is being told
	Open                     // in the map
	Closed                   // succeeded by its children, readable until its records expire
)

func (p Phase) String() string {
	switch p {
	case Planned:
		return "planned"
	case Open:
		return "open"
	case Closed:
		return "closed"
	}
	return fmt.Sprintf("phase %d", uint8(p))
}

// Shard is a shard as the map knows it.
type Shard struct {
	ID         stream.ShardID
	Range      stream.HashRange
	Group      uint32 // its head, which takes new records and holds its checkpoints
	Phase      Phase
	CreatedSec int64 // orders sequence numbers, may run ahead of the clock
	OpenedMs   int64 // when it entered the map
	ClosedMs   int64 // when it left it: the OpenedMs of its children
	End        stream.Position
	Parent     int64 // index, -1 for none
	Adjacent   int64 // index of a merge's second parent, -1 for none

	History  *spans.History // nil unless it has moved
	MovingTo uint32         // the target of a move in progress, or 0

	// OriginStart and OriginEnd are the bounds of a shard that a mirror has copied with foreign numbers.
	OriginStart string `json:",omitempty"`
	OriginEnd   string `json:",omitempty"`
}

// GroupAt returns the group in which a read from a position begins.
func (sh *Shard) GroupAt(p stream.Position) uint32 {
	if span, ok := sh.History.At(p); ok {
		return span.Group
	}
	return sh.Group
}

// Groups returns the groups that may have records of the shard, in ascending order.
func (sh *Shard) Groups() []uint32 {
	groups := []uint32{sh.Group}
	for _, span := range sh.History.Earlier() {
		groups = append(groups, span.Group)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// AllGroups returns the groups that may have a row for the shard, in ascending order.
func (sh *Shard) AllGroups() []uint32 {
	groups := []uint32{sh.Group}
	if sh.MovingTo != 0 {
		groups = append(groups, sh.MovingTo)
	}
	if sh.History != nil {
		groups = append(groups, sh.History.Former...)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// CanMove reports whether the shard is open and has fewer than spans.Max pieces.
func (sh *Shard) CanMove() bool {
	return sh.Phase == Open && len(sh.History.Earlier())+1 < spans.Max
}

// Signpost is what a put needs of a shard. Those of a stream lie side by side, two in a cache line.
type Signpost struct {
	Index, Group   uint32
	CreatedSec     int64
	startHi, endHi uint64 // the upper halves of its range
}

// Signpost makes that of the shard.
func (sh *Shard) Signpost() Signpost {
	return Signpost{Index: sh.ID.Index, Group: sh.Group, CreatedSec: sh.CreatedSec, startHi: sh.Range.Start.Hi, endHi: sh.Range.End.Hi}
}

// Inside reports whether the upper half of k is enough to show that it is in the shard's range.
func Inside(p *Signpost, k stream.HashKey) bool { return p.startHi < k.Hi && k.Hi < p.endHi }
