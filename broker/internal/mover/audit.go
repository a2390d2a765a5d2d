package mover

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// summary is what an audit needs to know of a shard that has entered or left a group.
type summary struct {
	version
	Left bool            `json:"Left,omitempty"`
	Last stream.Position `json:"Last,omitempty"` // of the group's history
}

var callMoved = cluster.Call[uint32, []summary]{Name: "group.moved", Idempotent: true}

func (m *Mover) handleMoved(ctx context.Context, group uint32) (all []summary, err error) {
	g, err := m.led(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, s := range g.Machine.Shards() {
		if h := s.History(); h != nil {
			all = append(all, summary{version{s.ID, h.Moves}, h.Head != group, h.Last()})
		}
	}
	return all, nil
}

// repairsPerRound keeps a round of repairs, which run one after another, within the timeout of a step.
const repairsPerRound = 16

// Audit returns commands that begin the repair of shards whose groups disagree with the metadata. complete
// is false if a group did not respond, or if a change in progress may explain a difference.
func (m *Mover) Audit(ctx context.Context) (repairs []*metadata.BeginMove, complete bool) {
	var streams []*metadata.Stream
	m.meta.All(func(s *metadata.Stream) bool {
		streams = append(streams, s)
		return true
	})
	if len(streams) == 0 {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	answers, err := askAll(ctx, m, callMoved, func(group uint32) uint32 { return group })
	if err != nil || m.cluster.ReadBarrier(ctx) != nil {
		return nil, false
	}
	found := map[stream.ShardID]map[uint32]summary{}
	for group, all := range answers {
		for _, s := range all {
			if found[s.ID] == nil {
				found[s.ID] = map[uint32]summary{}
			}
			found[s.ID][group] = s
		}
	}
	complete = true
	for _, s := range streams {
		var moves []spans.Move
		for _, sh := range s.Shards() {
			// An expired shard leaves its groups before it leaves the metadata.
			if _, gone := m.groups.ShardOf(s, sh.ID.Index); gone == nil && !agrees(sh, found[sh.ID]) {
				moves = append(moves, spans.Move{Shard: sh.ID.Index, To: sh.Group})
			}
		}
		if now, _ := m.meta.StreamByID(s.ID); len(moves) > 0 && (now != s || s.Op != nil) {
			complete = false
			continue
		}
		for round := range slices.Chunk(moves, repairsPerRound) {
			repairs = append(repairs, &metadata.BeginMove{Stream: s.ID, Moves: round})
		}
	}
	return repairs, complete
}

// agrees reports whether a shard that is not moving has the same history in its groups as in the metadata.
func agrees(sh *metadata.Shard, found map[uint32]summary) bool {
	for _, s := range found {
		if s.Moves > sh.History.Count() {
			return false
		}
	}
	for _, span := range sh.History.Earlier() {
		if found[span.Group].Last < span.Last {
			return false
		}
	}
	misplaced := func(group uint32) bool { return found[group].Left != (group != sh.Group) }
	return found[sh.Group].Moves == sh.History.Count() && !slices.ContainsFunc(sh.AllGroups(), misplaced)
}
