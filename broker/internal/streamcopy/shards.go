package streamcopy

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxAheadSec limits how far a shard's creation second may be ahead of the clock.
	maxAheadSec = 366 * 24 * 3600
	// maxIndex leaves indexes for the reshards after a promotion.
	maxIndex = math.MaxInt32 / 2
)

// planShards checks shards of a source, and returns their copies by index.
func planShards(shards []mirror.Shard, nowMs int64) (planned []metadata.Shard, _ error) {
	for _, sh := range shards {
		name := stream.ShardName(sh.Index)
		if sh.Index > maxIndex || min(sh.Parent, sh.Adjacent) < -1 || max(sh.Parent, sh.Adjacent) >= int64(sh.Index) || sh.Range.Start.Compare(sh.Range.End) > 0 {
			return nil, invalid("%s of the source has an invalid ID, parent or hash range", name)
		}
		if (sh.CreatedSec == 0 || sh.StartNumber != "") && !mirror.ValidNumber(sh.StartNumber) {
			return nil, invalid("%s of the source has the invalid starting sequence number %.130q", name, sh.StartNumber)
		}
		createdSec := sh.CreatedSec
		if createdSec == 0 {
			createdSec = secondAbove(sh.StartNumber, nowMs/1000)
		}
		if createdSec < 0 || createdSec > nowMs/1000+maxAheadSec {
			return nil, invalid("%s of the source has an invalid creation time, or one that is over a year ahead", name)
		}
		planned = append(planned, metadata.Shard{
			ID: stream.ShardID{Index: sh.Index}, Range: sh.Range, Parent: sh.Parent, Adjacent: sh.Adjacent,
			CreatedSec: createdSec, OpenedMs: sh.OpenedMs, OriginStart: sh.StartNumber,
		})
	}
	sorting.Sort(planned, func(a, b metadata.Shard) int { return cmp.Compare(a.ID.Index, b.ID.Index) })
	return planned, nil
}

// secondAbove returns a creation second whose sequence numbers exceed the starting number of a foreign shard, if
// one in the next year does. Such a copy does not need format version 7.
func secondAbove(start string, nowSec int64) int64 {
	ahead := sort.Search(maxAheadSec, func(ahead int) bool {
		return mirror.CompareNumbers(stream.StartingSequence(nowSec+int64(ahead), 0).String(), start) > 0
	})
	if ahead == maxAheadSec {
		ahead = 0
	}
	return nowSec + 1 + int64(ahead)
}

// coversKeys reports whether shards cover each hash key exactly once.
func coversKeys(shards []metadata.Shard) bool {
	var next stream.HashKey
	byRange := sorting.Sorted(slices.Values(shards), func(a, b metadata.Shard) int { return a.Range.Start.Compare(b.Range.Start) })
	for i, sh := range byRange {
		if sh.Range.Start != next || sh.Range.End == stream.MaxHashKey {
			return sh.Range.Start == next && i == len(shards)-1
		}
		next = sh.Range.End.Next()
	}
	return false
}

type reshardCall struct {
	Stream   stream.StreamID `json:"Stream"`
	Parents  []mirror.Shard  `json:"Parents"`
	Children []mirror.Shard  `json:"Children"`
}

// Reshard implements mirror.Streams.
func (svc *Service) Reshard(ctx context.Context, id stream.StreamID, parents, children []mirror.Shard) error {
	if len(parents) == 0 || len(children) == 0 {
		return invalid("a reshard needs parents and children")
	}
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callReshard, reshardCall{id, parents, children})
	if err == nil {
		_, err = svc.settled(ctx, id)
	}
	return err
}

func (svc *Service) handleReshard(ctx context.Context, c reshardCall) (none cluster.Empty, err error) {
	s, err := svc.settled(ctx, c.Stream)
	if err != nil {
		return none, err
	}
	if s.Settings().Mirror.State != mirror.Copying {
		return none, stream.Errorf(stream.CodeFenced, "stream %s is not a copy, or has been promoted", s.Name)
	}
	// An earlier call may have done some of it.
	c.Parents = slices.DeleteFunc(slices.Clone(c.Parents), func(p mirror.Shard) bool {
		sh, ok := s.Shard(p.Index)
		return !ok || sh.Phase == metadata.Closed
	})
	c.Children = slices.DeleteFunc(slices.Clone(c.Children), func(child mirror.Shard) bool {
		_, ok := s.Shard(child.Index)
		return ok
	})
	if len(c.Children) == 0 {
		return none, nil
	}
	command, err := svc.planReshard(ctx, s, c)
	if err == nil {
		err = svc.checkStarts(ctx, command.Children)
	}
	if err != nil {
		return none, err
	}
	err = svc.deps.Control.ReshardCopyLocal(ctx, command)
	if err == nil || stream.CodeOf(err) != stream.CodeInvalidArgument {
		return none, retryable(err)
	}
	if now, _ := svc.meta.StreamByID(s.ID); now != s {
		return none, stream.Errorf(stream.CodeUnavailable, "stream %s was changed at the same time", s.Name)
	}
	return none, invalid("the source's new shards of stream %s do not cover the hash keys of their parents", s.Name)
}

// planReshard orders each child after its parents, by time and by sequence number.
func (svc *Service) planReshard(ctx context.Context, s *metadata.Stream, c reshardCall) (_ *metadata.ReshardCopy, err error) {
	command, nowMs := &metadata.ReshardCopy{Stream: s.ID}, svc.cluster.NowMs()
	if command.Children, err = planShards(c.Children, nowMs); err != nil {
		return nil, err
	}
	var parents []*metadata.Shard
	for _, p := range c.Parents {
		if p.EndNumber != "" && !mirror.ValidNumber(p.EndNumber) {
			return nil, invalid("%s of the source has the invalid ending sequence number %.130q", stream.ShardName(p.Index), p.EndNumber)
		}
		sh, _ := s.Shard(p.Index)
		parents, command.Parents = append(parents, sh), append(command.Parents, metadata.Shard{ID: sh.ID, OriginEnd: p.EndNumber})
	}
	progress, err := svc.progress(ctx, parents)
	if err != nil {
		return nil, err
	}
	for i := range command.Children {
		child := &command.Children[i]
		timeKnown := child.OpenedMs != 0
		for _, index := range []int64{child.Parent, child.Adjacent} {
			if index < 0 {
				continue
			}
			drained, ok := progress[uint32(index)]
			if !ok {
				return nil, invalid("%s cannot be copied before its parent %s", child.ID.Name(), stream.ShardName(uint32(index)))
			}
			parent, _ := s.Shard(uint32(index))
			child.CreatedSec = max(child.CreatedSec, parent.CreatedSec+1)
			child.OpenedMs = max(child.OpenedMs, parent.OpenedMs, drained.Last.ArrivedMs)
			if !timeKnown { // or a parent that has long been idle would expire before its readers see its end
				child.OpenedMs = max(child.OpenedMs, drained.CompleteMs)
			}
		}
		if err := checkClock(child.OpenedMs, nowMs); err != nil {
			return nil, err
		}
	}
	return command, nil
}
