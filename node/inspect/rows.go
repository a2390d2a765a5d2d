package inspect

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// row checks one row. The logs, and the small rows of groups and of the
// metadata, were read by those to whom they belong.
func (in *inspection) row(k, v []byte) {
	if b, err := key.ParseBlock(k); err == nil {
		in.blocks(b, v)
		return
	}
	if id, shard, first, err := key.ParseShardSegment(k); err == nil {
		in.run(id, shard, first, v)
		return
	}
	if key.KindOf(k) == "" {
		in.report.find(BadRow, fmt.Sprintf("row %x", k), "unrecognized key type")
	}
}

// run notes where the index says that blocks of a shard lie. These rows come
// before all blocks, in order.
func (in *inspection) run(id uint32, shard stream.ShardID, first stream.Position, v []byte) {
	g := in.open(id)
	x, err := g.machine.Run(shard, first, v)
	if err != nil {
		in.report.find(BadRow, fmt.Sprintf("%s, index of %s of %s, position %d", groupName(id), shard.Name(), in.streamName(shard.Stream), first), "%v", err)
		return
	}
	if s := g.shards[shard]; s != nil {
		s.runs = append(s.runs, x)
	}
}

// blocks checks a row against its checksums and its key.
func (in *inspection) blocks(k key.BlockKey, v []byte) {
	g := in.open(k.Group)
	applied := k.First < g.machine.NextPosition()
	err := shardlog.EachBlock(k, v, func(own key.BlockKey, b stream.Block) {
		in.report.Verified.Blocks++
		in.report.Verified.Records += uint64(b.Header().Count)
		s := g.shards[own.Shard]
		switch {
		case k.IsPack() && applied:
			if s != nil && s.lists(own, k.First) { // else it was refused, or its shard has gone
				in.block(g, s, own, b)
			}
		case s == nil || own.First > s.state.LastPosition:
			// Stored by the log, not yet applied; the rows of state come with that.
			in.report.Verified.Unapplied++
			if own.First == k.First {
				g.unapplied++
			}
		default:
			in.block(g, s, own, b)
		}
	})
	if err != nil {
		in.report.find(BadBlock, in.place(k), "%v", err)
	}
}

// place names a row of a segment in words.
func (in *inspection) place(k key.BlockKey) string {
	what := k.Shard.Name()
	if k.IsPack() {
		what = "pack"
	}
	return fmt.Sprintf("%s, %s of %s, position %d", segmentName(k.Group, segmentOf(k)), what, in.streamName(k.Shard.Stream), k.First)
}

func segmentOf(k key.BlockKey) shardlog.SegmentID {
	return shardlog.SegmentID{Class: k.Class, Segment: k.Segment}
}

// block checks a block against the directory and its shard.
func (in *inspection) block(g *group, s *shard, k key.BlockKey, b stream.Block) {
	id, where := segmentOf(k), in.place(k)
	if seg := g.segments[id]; seg == nil {
		in.report.find(OrphanBlock, where, "the segment is not in the segment directory")
	} else {
		seg.FoundBlocks++
		seg.FoundBytes += uint64(len(b.Encoded()))
	}
	if s.runOf(k.First).Segment != id && s.misled != id {
		s.misled = id
		in.report.find(BadRow, where, "the shard's index does not point to this block, so readers skip it and possibly others in the segment")
	}
	in.count(s, b, where)
}

// runOf is the run in which the index looks for a position, zero if there is none.
func (s *shard) runOf(p stream.Position) shardlog.Run {
	behind, _ := slices.BinarySearchFunc(s.runs, p+1, func(r shardlog.Run, p stream.Position) int { return cmp.Compare(r.First, p) })
	if behind == 0 {
		return shardlog.Run{}
	}
	return s.runs[behind-1]
}

// lists tells whether the index has a block that lies in the pack at a position.
func (s *shard) lists(k key.BlockKey, pack stream.Position) bool {
	_, found := slices.BinarySearch(s.runOf(k.First).Packs, pack)
	return found
}

func (in *inspection) count(s *shard, b stream.Block, where string) {
	h := b.Header()
	s.found.Blocks++
	s.found.Records += uint64(h.Count)
	s.found.Bytes += h.Bytes
	if s.firstFound == 0 || h.First < s.firstFound {
		s.firstFound, s.firstFoundMs = h.First, h.ArrivedMs
	}
	// Within a class, blocks of a shard come in the order of their positions.
	if s.state.Phase != shardlog.Deleting && h.First <= s.lastFound && b.Last() > s.lastFound {
		in.report.find(OverlappingRuns, where, "its positions overlap those of another block, up to %d", s.lastFound)
	}
	s.lastFound = max(s.lastFound, b.Last())
}

// conclude compares what was found with what was counted.
func (in *inspection) conclude() {
	var ids []uint32
	for id := range in.groups {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		g := in.groups[id]
		out := Group{
			Group: id, NextPosition: uint64(g.machine.NextPosition()), TimeMs: g.machine.GroupTimeMs(), Log: logOf(g.log),
			Shards: []Shard{}, Segments: []Segment{},
		}
		if g.unapplied > g.log.Pending {
			in.report.find(OrphanBlock, groupName(id), "%d blocks are beyond the applied state, but the log has only %d pending", g.unapplied, g.log.Pending)
		}
		for _, seg := range g.order {
			out.Segments = append(out.Segments, *g.segments[seg])
		}
		for _, state := range g.machine.Shards() {
			s := g.shards[state.ID]
			in.complete(s)
			out.Shards = append(out.Shards, s.found)
		}
		in.report.Groups = append(in.report.Groups, out)
	}
}

// complete tells whether a shard has what it counted. Of one whose first records
// have expired only the newest end can be told: segments do not go in the order of its records.
func (in *inspection) complete(s *shard) {
	if s.state.Phase == shardlog.Deleting || s.state.LastPosition == 0 {
		return
	}
	where := fmt.Sprintf("%s of %s", s.found.Shard, s.found.Stream)
	switch {
	case !in.keeps(s.state, s.state.LastArrivalMs):
	case s.firstFound == s.state.FirstPosition && in.keeps(s.state, s.firstFoundMs) && s.found.Records != s.state.Records:
		in.report.find(MissingRecords, where, "only %d of its %d records were found", s.found.Records, s.state.Records)
	case s.found.Records > 0 && s.lastFound != s.state.LastPosition:
		in.report.find(MissingRecords, where, "its last record should be at position %d, but the newest found is at %d", s.state.LastPosition, s.lastFound)
	case s.found.Records == 0:
		in.report.find(MissingRecords, where, "none of its %d records were found", s.state.Records)
	}
}

// keeps tells whether records of the shard that arrived then or later cannot have been trimmed.
func (in *inspection) keeps(s shardlog.ShardState, arrivedMs int64) bool {
	for _, g := range in.groups {
		if _, mine := g.shards[s.ID]; mine {
			return arrivedMs > s.HorizonMs(g.machine.GroupTimeMs())
		}
	}
	return false
}
