package streamrestore

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// cursor is the progress of reading a shard. Its extents and checkpoints are those that remain.
type cursor struct {
	shard
	parents []*cursor
	pack    stream.Position // the last one that was read of the current extent
	records uint64          // read so far
	stored  uint64          // by an earlier attempt
	done    bool
}

// cursors returns a cursor for each shard, with the checkpoints of the sorted consumer groups.
func (src *Source) cursors(groups []string) []*cursor {
	all, byIndex := make([]*cursor, len(src.shards)), make(map[int64]*cursor)
	for i, sh := range src.shards {
		c := &cursor{shard: *sh}
		c.extents = slices.Clone(c.extents)
		c.copies.horizonMs = max(c.copies.horizonMs, src.sinceMs)
		c.checkpoints = slices.DeleteFunc(slices.Clone(c.checkpoints), func(p checkpoint) bool {
			_, found := slices.BinarySearch(groups, p.group)
			return !found
		})
		for _, index := range []int64{sh.Parent, sh.Adjacent} {
			if parent := byIndex[index]; parent != nil {
				c.parents = append(c.parents, parent)
			}
		}
		all[i], byIndex[int64(sh.ID.Index)] = c, c
	}
	return all
}

func (c *cursor) ready() bool {
	return !c.done && !slices.ContainsFunc(c.parents, func(parent *cursor) bool { return !parent.done })
}

// walk sends every shard's blocks in order, and parents before their children, so that the new arrival
// times keep each key's order. It reads the oldest container that a shard is waiting for, on behalf of
// all such shards. A container is read again only if a reshard, a move or a change of retention fell
// within it.
func (src *Source) walk(ctx context.Context, cursors []*cursor, to *sender) error {
	for {
		var next *container
		var ended []*cursor
		for _, c := range cursors {
			switch {
			case !c.ready():
			case len(c.extents) == 0:
				ended = append(ended, c)
			case next == nil || c.extents[0].in.lastMs < next.lastMs:
				next = c.extents[0].in
			}
		}
		var err error
		switch {
		case len(ended) > 0:
			err = to.end(ctx, ended)
		case next != nil:
			err = src.read(ctx, next, cursors, to)
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (src *Source) read(ctx context.Context, in *container, cursors []*cursor, to *sender) error {
	waiting := make(map[uint32]*cursor)
	for _, c := range cursors {
		if c.ready() && c.isIn(in) {
			waiting[c.ID.Index] = c
		}
	}
	err := in.scan(ctx, src.from, src.Stream.ID, func(shard uint32, pack stream.Position, b stream.Block) error {
		c, first := waiting[shard], b.Header().First
		if c == nil {
			return nil
		}
		if err := c.leave(in, first-1); err != nil || !c.takes(in, pack, first) {
			return err
		}
		return to.add(ctx, c, b)
	})
	for _, c := range waiting {
		if err == nil {
			err = c.leave(in, stream.MaxPosition)
		}
	}
	return err
}

func (c *cursor) isIn(in *container) bool { return len(c.extents) > 0 && c.extents[0].in == in }

// leave drops the extents in a container that end at or before a position.
func (c *cursor) leave(in *container, through stream.Position) error {
	for c.isIn(in) && c.extents[0].last <= through {
		if len(c.extents[0].packs) > 0 {
			return damaged("%s lacks blocks of %s", in.name, c.ID.Name())
		}
		c.extents, c.pack = c.extents[1:], 0
	}
	return nil
}

// takes reports whether a block is the shard's next one and, if so, advances past it.
func (c *cursor) takes(in *container, pack, first stream.Position) bool {
	if !c.isIn(in) {
		return false
	}
	e := &c.extents[0]
	if pack == 0 {
		return first >= e.first
	}
	step, n := binary.Uvarint(e.packs)
	if n == 0 || c.pack+stream.Position(step) != pack {
		return false
	}
	c.pack, e.packs = pack, e.packs[n:]
	return true
}
