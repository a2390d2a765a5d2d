package shardkind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A pack may hold blocks that no run lists, so a block alone does not show that the index is
// damaged. The checks in this file go the other way: from segments to runs, and from runs to blocks.

// run is a row of a shard's index, and what was found of the packed blocks that it lists.
type run struct {
	shardlog.Run
	foundBlocks    int
	foundLocations uint64
}

// runOf returns the run in which a reader would look for p, or an empty one.
func (s *shard) runOf(p stream.Position) *run {
	next, _ := slices.BinarySearchFunc(s.runs, p+1, func(r run, p stream.Position) int { return cmp.Compare(r.First, p) })
	if next == 0 {
		return &run{}
	}
	return &s.runs[next-1]
}

// meet reports whether the run lists a pack and, if so, counts the shard's block in it.
func (r *run) meet(pack stream.Position, offset uint32, b stream.Block) bool {
	_, listed := slices.BinarySearch(r.Packs, pack)
	if listed {
		r.foundBlocks++
		r.foundLocations += shardlog.LocationSum(b.Header().First, b.Last(), offset, uint32(len(b.Encoded())))
	}
	return listed
}

// addNamedRuns records the segment-shard row of a segment of packs.
func (c *checker) addNamedRuns(id stream.ShardID, k, v []byte) {
	firsts, err := shardlog.RunStarts(v)
	if err != nil {
		c.Report(kind.BadRow, fmt.Sprintf("row %x", k), "%v", err)
	} else if s := c.shards[id]; s != nil {
		s.named = append(s.named, firsts...)
	}
}

// checkPackKey checks an applied pack against the directory and the previous pack of its stream.
func (c *checker) checkPackKey(k key.BlockKey) {
	if c.Loaded && c.segments[segmentOf(k)] == nil {
		c.Report(kind.OrphanBlock, c.describe(k), "the segment is not in the segment directory")
	}
	if end := c.packEnd; end.Class == k.Class && end.Shard == k.Shard && k.First < end.First {
		c.Report(kind.OverlappingRuns, c.describe(k), "its positions overlap those of another pack, up to %d", end.First-1)
	}
	c.packEnd = k
}

// checkRuns verifies that a shard has the runs that segments name, and the blocks that those list.
func (c *checker) checkRuns(s *shard) {
	if s.state.Phase == shardlog.Deleting {
		return
	}
	where := func(first stream.Position) string {
		return fmt.Sprintf("group %d, index of %s of %s, position %d", c.Group, s.found.Shard, s.found.Stream, first)
	}
	for _, first := range s.named {
		if s.runOf(first).First != first {
			c.Report(kind.BadRow, where(first), "the run is missing from the index, so readers skip it")
		}
	}
	for _, r := range s.runs {
		switch {
		case r.foundBlocks < len(r.Packs):
			c.Report(kind.MissingRecords, where(r.First), "only %d of the run's %d blocks were found in %s", r.foundBlocks, len(r.Packs), r.Segment)
		case r.Locations != 0 && r.Locations != r.foundLocations:
			c.Report(kind.BadRow, where(r.First), "the run's positions or offsets do not match the packs in %s", r.Segment)
		}
	}
}
