package shardstate

import (
	"math"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// Move is what a group knows since a shard last entered or left it. It is immutable.
type Move struct {
	History *spans.History `json:"History"`
	// OtherRecords and OtherBytes count what the shard had received in other groups.
	OtherRecords uint64 `json:"OtherRecords"`
	OtherBytes   uint64 `json:"OtherBytes"`
	// AdoptedAt is the group's next position when the shard last entered it, or 0. Deduplication rows
	// that sort before it are from an earlier stay, and outdated.
	AdoptedAt stream.Position `json:"AdoptedAt"`
	// ForgottenMs is the time, in this group's running time, of the latest batch that other groups may
	// have forgotten for lack of memory. It can be negative.
	ForgottenMs int64 `json:"ForgottenMs"`
}

// History returns the shard's history as this group knows it. It is outdated if the shard has moved again
// since it left the group, and may list spans that have expired.
func (s ShardLife) History() *spans.History {
	if s.Move == nil {
		return nil
	}
	return s.Move.History
}

// Total returns the tally of the shard in all groups, as far as this group knows, and as readers see it.
func (s ShardState) Total() ShardTally {
	t := Visible(s).ShardTally
	if m := s.Move; m != nil {
		t.LastPosition, t.LastArrivalMs = max(t.LastPosition, m.History.Last()), max(t.LastArrivalMs, m.History.LastMs())
		t.Records += m.OtherRecords
		t.Bytes += m.OtherBytes
	}
	return t
}

// LastMove returns s.Move, or its equivalent for a shard that has never moved.
func LastMove(s *ShardLife) Move {
	if s.Move == nil {
		return Move{ForgottenMs: math.MinInt64}
	}
	return *s.Move
}

// Leave marks a shard as continued at the head of h.
func Leave(s *ShardLife, h *spans.History) {
	m := LastMove(s)
	m.History = h
	s.Phase, s.Move = Moved, &m
}
