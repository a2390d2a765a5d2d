package shardkind

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// checker compares a group's blocks with its segment directory, and with the index
// and the counters of each shard.
type checker struct {
	kind.Inspection

	machine       *shardlog.Machine
	shards        map[stream.ShardID]*shard
	segments      map[shardlog.SegmentID]*kind.SegmentReport // point into contents.Segments
	contents      kind.Contents
	unappliedRows int
	evicted       map[stream.StreamID]stream.Position // the last position that is only in tiered storage
	packEnd       key.BlockKey                        // the previous pack's key, with the position after its last
}

// shard is a shard's stored state and what was found of its records.
type shard struct {
	state        shardlog.ShardState
	found        kind.ShardReport
	firstFound   stream.Position
	firstFoundMs int64
	lastFound    stream.Position
	hasLost      bool               // an operator has accepted the loss of some records
	named        []stream.Position  // the runs that segments of packs name
	runs         []run              // the index, by first position
	unindexed    shardlog.SegmentID // the last segment reported as missing from the index
}

func newChecker(in kind.Inspection) kind.Checker {
	m, _ := in.Machine.(machine) // Kind.NewMachine returns no other type
	c := &checker{Inspection: in, machine: m.Machine, shards: map[stream.ShardID]*shard{}, segments: map[shardlog.SegmentID]*kind.SegmentReport{}}
	c.evicted = map[stream.StreamID]stream.Position{}
	if !in.Loaded {
		return c
	}
	for _, s := range m.Shards() {
		c.shards[s.ID] = &shard{state: s, found: kind.ShardReport{
			Stream: in.StreamName(s.ID.Stream), Shard: s.ID.Name(), Phase: s.Phase.String(),
			FirstPosition: uint64(s.FirstPosition), LastPosition: uint64(s.LastPosition), LastArrivalMs: s.LastArrivalMs,
			EverRecords: s.Records, EverBytes: s.Bytes,
		}}
	}
	directory := m.Segments()
	c.contents.Segments = make([]kind.SegmentReport, len(directory))
	for i, s := range directory {
		c.contents.Segments[i] = kind.SegmentReport{
			Class: s.Class, Segment: s.Segment, FirstPosition: uint64(s.FirstPosition), LastPosition: uint64(s.LastPosition),
			FirstArrivalMs: s.FirstArrivalMs, LastArrivalMs: s.LastArrivalMs, Bytes: s.Bytes, Blocks: s.Blocks,
		}
		c.segments[s.SegmentID] = &c.contents.Segments[i]
	}
	return c
}

// Row checks blocks and index rows. Of the other rows it checks only the keys,
// because loading the state machine has decoded the state that they hold.
func (c *checker) Row(k, v []byte) {
	if b, err := key.ParseBlock(k); err == nil {
		c.checkBlockRow(b, v)
	} else if _, id, first, err := key.ParseShardSegment(k); err == nil {
		c.addRun(id, first, v)
	} else if _, class, _, id, err := key.ParseSegmentShard(k); err == nil && class != shardlog.Retention(class) {
		c.addNamedRuns(id, k, v)
	} else if o, ok, err := tierstate.ParseRow(c.Group, k, v); err != nil {
		c.Report(kind.BadRow, fmt.Sprintf("row %x", k), "%v", err)
	} else if ok && o.State == tierstate.Evicted {
		c.evicted[o.Stream] = max(c.evicted[o.Stream], o.Last)
		c.contents.EvictedObjects++
		c.contents.EvictedBytes += uint64(o.Bytes)
	} else if key.KindOf(k) == "" {
		c.Report(kind.BadRow, fmt.Sprintf("row %x", k), "unrecognized key type")
	}
}

// addRun records a row of a shard's index. These rows sort before all blocks.
func (c *checker) addRun(id stream.ShardID, first stream.Position, v []byte) {
	x, err := c.machine.Run(id, first, v)
	if err != nil {
		c.Report(kind.BadRow, fmt.Sprintf("group %d, index of %s of %s, position %d", c.Group, id.Name(), c.StreamName(id.Stream), first), "%v", err)
		return
	}
	if s := c.shards[id]; s != nil {
		s.runs = append(s.runs, run{Run: x})
	}
}

// checkBlockRow checks a block, or a pack of blocks, against its checksums and its key.
func (c *checker) checkBlockRow(k key.BlockKey, v []byte) {
	applied := k.First < c.machine.NextPosition()
	if k.IsPack() && applied {
		c.checkPackKey(k)
	}
	var offset uint32
	err := shardlog.EachBlock(k, v, func(own key.BlockKey, b stream.Block) {
		c.contents.Blocks++
		s := c.shards[own.Shard]
		if !b.Lost() {
			c.contents.Records += uint64(b.Header().Count)
		}
		switch {
		case k.IsPack() && applied:
			if s != nil && s.runOf(own.First).meet(k.First, offset, b) { // otherwise the block was rejected, delivered or deleted
				c.checkBlock(s, own, b)
			}
			offset += uint32(len(b.Encoded()))
			c.packEnd.First = b.Last() + 1
		case s == nil || own.First > s.state.LastPosition:
			// The log has stored the block. The shard's state follows when the entry is applied.
			c.contents.Unapplied++
			if own.First == k.First {
				c.unappliedRows++
			}
		default:
			c.checkBlock(s, own, b)
		}
	})
	if err != nil {
		c.Report(kind.BadBlock, c.describe(k), "%v", err)
	}
}

func (c *checker) describe(k key.BlockKey) string {
	what := k.Shard.Name()
	if k.IsPack() {
		what = "pack"
	}
	return fmt.Sprintf("%s, %s of %s, position %d", segmentName(k), what, c.StreamName(k.Shard.Stream), k.First)
}

// checkBlock checks an applied block against the directory and its shard, and counts it.
func (c *checker) checkBlock(s *shard, k key.BlockKey, b stream.Block) {
	id, h := segmentOf(k), b.Header()
	if segment := c.segments[id]; segment == nil {
		c.Report(kind.OrphanBlock, c.describe(k), "the segment is not in the segment directory")
	} else {
		segment.FoundBlocks++
		segment.FoundBytes += uint64(len(b.Encoded()))
	}
	if s.runOf(k.First).Segment != id && s.unindexed != id {
		s.unindexed = id
		c.Report(kind.BadRow, c.describe(k), "the shard's index does not point to this block, so readers skip it and possibly others in the segment")
	}
	s.found.Blocks++
	if b.Lost() {
		s.hasLost = true
	} else {
		s.found.Records += uint64(h.Count)
	}
	s.found.Bytes += h.Bytes
	if s.firstFound == 0 || h.First < s.firstFound {
		s.firstFound, s.firstFoundMs = h.First, h.ArrivedMs
	}
	// Within a class, a shard's blocks arrive in the order of their positions.
	if s.state.Phase != shardlog.Deleting && h.First <= s.lastFound && b.Last() > s.lastFound {
		c.Report(kind.OverlappingRuns, c.describe(k), "its positions overlap those of another block, up to %d", s.lastFound)
	}
	s.lastFound = max(s.lastFound, b.Last())
}

func (c *checker) Finish() kind.Contents {
	if c.unappliedRows > c.Pending {
		c.Report(kind.OrphanBlock, fmt.Sprintf("group %d", c.Group), "%d blocks are beyond the applied state, but the log has only %d pending", c.unappliedRows, c.Pending)
	}
	for _, state := range c.machine.Shards() {
		s := c.shards[state.ID]
		c.checkRuns(s)
		c.checkComplete(s)
		c.contents.Shards = append(c.contents.Shards, s.found)
	}
	return c.contents
}

// checkComplete compares the records found with the shard's counters. Once the first
// records have expired only the newest can be checked, because segments are not
// trimmed in the order of one shard's records.
func (c *checker) checkComplete(s *shard) {
	if s.state.Phase == shardlog.Deleting || s.state.LastPosition == 0 || s.hasLost {
		return
	}
	where := fmt.Sprintf("%s of %s", s.found.Shard, s.found.Stream)
	horizonMs, removed, err := c.removable(s.state)
	switch {
	case err != nil:
		c.Report(kind.BadRow, where, "%v", err)
	case s.state.LastArrivalMs <= horizonMs || s.state.LastPosition <= removed: // every record may be gone
	case s.firstFound > removed && s.firstFound == s.state.FirstPosition && s.firstFoundMs > horizonMs && s.found.Records != s.state.Records:
		c.Report(kind.MissingRecords, where, "only %d of its %d records were found", s.found.Records, s.state.Records)
	case s.found.Records > 0 && s.lastFound != s.state.LastPosition:
		c.Report(kind.MissingRecords, where, "its last record should be at position %d, but the newest found is at %d", s.state.LastPosition, s.lastFound)
	case s.found.Records == 0:
		c.Report(kind.MissingRecords, where, "none of its %d records were found", s.state.Records)
	}
}

// removable returns the arrival time and the position up to which a healthy group may have removed a
// shard's records. It must cover every rule by which shardlog removes blocks: a restore rejects a
// backup in which the checker finds records missing.
func (c *checker) removable(s shardlog.ShardState) (horizonMs int64, last stream.Position, err error) {
	nowMs := c.machine.GroupTimeMs()
	horizonMs, last = s.HorizonMs(nowMs), c.evicted[s.ID.Stream]
	if !s.UntilRead {
		return horizonMs, last, nil
	}
	// Only its delivery stream reads such a shard, and that checkpoint never moves back.
	unread, err := c.machine.Readers().Before(s.ID)
	return max(horizonMs, nowMs-shardstate.UnreadMs), max(last, max(unread, 1)-1), err
}
