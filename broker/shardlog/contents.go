package shardlog

import (
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// contents is the row that tells which blocks an entry has added to the current segment of a
// packed class. From these rows a start finds the open runs, and where their shards stand.
type contents struct {
	row   []byte // empty if there is none
	terse bool   // it is of terseVersion

	first, next stream.Position // of the first block, and behind the last
	pack        stream.Position // of the last block
	shard       stream.ShardID  // the same
}

// terseVersion is that of contents that leave out what a block has in common with the one before, which
// is more than half. It came with dense packs: who follows a log with those knows it.
const terseVersion = 2

// expect is told of each pack before its blocks.
func (c *contents) expect(pack stream.Pack) {
	if len(c.row) == 0 {
		c.terse = pack.Dense()
	}
}

// contentsKey sorts behind the group's row, as movesKey does.
func contentsKey(group uint32, class uint8, first stream.Position) []byte {
	return binary.BigEndian.AppendUint64(append(key.GroupState(group, "shardpacks"), class), uint64(first))
}

func contentsBounds(group uint32, class uint8) (lo, hi []byte) {
	return contentsKey(group, class, 0), contentsKey(group, class+1, 0)
}

func (c *contents) add(id stream.ShardID, h *stream.BlockHeader, pack stream.Position, beginsRun bool) {
	if len(c.row) == 0 {
		c.begin(h)
	}
	if c.terse && pack == c.pack && h.First == c.next && id.Index > c.shard.Index && !beginsRun {
		c.addStep(id.Index-c.shard.Index, h)
	} else {
		c.addWhole(id, h, pack, beginsRun)
	}
	c.shard, c.pack, c.next = id, pack, h.First+stream.Position(h.Count)
}

func (c *contents) begin(h *stream.BlockHeader) {
	version := byte(rowVersion)
	if c.terse {
		version = terseVersion
	}
	c.row = putUint(putUint(append(c.row, version), uint64(h.First)), h.ArrivedMs)
	c.first, c.next, c.pack = h.First, h.First, 0
}

// addStep adds a block that follows the one before in its pack.
func (c *contents) addStep(shards uint32, h *stream.BlockHeader) {
	if h.Count == 1 {
		c.row = putUint(putUint(c.row, shards), h.Bytes<<1)
		return
	}
	c.row = putUint(putUint(putUint(c.row, shards), h.Bytes<<1|1), h.Count)
}

func (c *contents) addWhole(id stream.ShardID, h *stream.BlockHeader, pack stream.Position, beginsRun bool) {
	if c.terse {
		c.row = append(c.row, 0) // no step
	}
	gap := uint64(h.First-c.next) << 1
	if beginsRun {
		gap |= 1
	}
	c.row = putUint(putUint(putUint(putUint(putShard(c.row, id), gap), uint64(h.First-pack)), h.Count), h.Bytes)
}

// content is a block as a row of contents tells it.
type content struct {
	stream.BlockHeader
	shard     stream.ShardID
	pack      stream.Position
	beginsRun bool
}

// eachContent tells the blocks of a row.
func eachContent(row []byte, each func(content)) error {
	const what = "contents row"
	r := newReader(row)
	version := r.Byte()
	if version != rowVersion && version != terseVersion {
		return fmt.Errorf("%s: version %d is unknown", what, version)
	}
	var c content
	c.First, c.ArrivedMs = r.position(), r.Int64()
	for r.Len() > 0 {
		c.First += stream.Position(c.Count)
		var step uint32
		if version == terseVersion {
			step = r.Uint32()
		}
		if step > 0 {
			c.readStep(r, step)
		} else {
			c.readWhole(r)
		}
		if r.Failed() || c.Count == 0 || c.pack == 0 || c.pack > c.First {
			return fmt.Errorf("%s: %w", what, errMalformed)
		}
		each(c)
	}
	return r.end(what)
}

func (c *content) readStep(r *reader, shards uint32) {
	bytes := r.Uint64()
	c.shard.Index += shards
	c.Count, c.Bytes, c.beginsRun = 1, bytes>>1, false
	if bytes&1 == 1 {
		c.Count = r.Uint32()
	}
	r.Require(c.shard.Index >= shards)
}

func (c *content) readWhole(r *reader) {
	shard, gap, within := r.shard(), r.Uint64(), r.position()
	c.First += stream.Position(gap >> 1)
	c.shard, c.pack, c.beginsRun = shard, c.First-within, gap&1 == 1
	c.Count, c.Bytes = r.Uint32(), r.Uint64()
}

// writeContents puts the rows of the entry that was applied into the batch.
func (m *Machine) writeContents(b *storage.Batch) {
	for class := range m.contents {
		if c := &m.contents[class]; len(c.row) > 0 {
			b.Set(contentsKey(m.group, uint8(class), c.first), c.row)
			c.row = c.row[:0]
		}
	}
}

// dropContents forgets the rows of a class, whose runs are all closed.
func (m *Machine) dropContents(b *storage.Batch, class uint8) {
	b.DeleteRange(contentsBounds(m.group, class))
	m.contents[class].row = m.contents[class].row[:0]
}

// restoreContents takes up the open runs of a segment. The row of a shard is at least as new
// as the end of its last closed run: all blocks behind it are of the open one.
func (m *Machine) restoreContents(r storage.Reader, in SegmentID) error {
	latest := map[*shard]*shard{} // each as if it had only its last run, as far as contents have told
	add := func(c content) {
		s, h := m.shards[c.shard], c.BlockHeader
		if s == nil || s.Phase == Deleting || s.FirstPosition == 0 || h.First < s.FirstPosition { // purged since; perhaps prepared again
			return
		}
		x := latest[s]
		if c.beginsRun || x == nil {
			x = &shard{open: opening{first: h.First, after: h.First - 1, arrivalMs: h.ArrivedMs}}
			latest[s] = x
		}
		x.addPack(c.pack, h.First+stream.Position(h.Count), h.Count)
		x.count(h)
		if x.LastPosition > s.LastPosition {
			s.count(h)
			s.last = in
		}
	}
	lo, hi := contentsBounds(m.group, in.Class)
	if err := scan(r, lo, hi, func(_, v []byte) error { return eachContent(v, add) }); err != nil {
		return err
	}
	for s, x := range latest {
		if x.LastPosition == s.LastPosition {
			x.open.before = s.Records - x.Records
			s.open, s.packs, s.runRecords = x.open, x.packs, x.runRecords
		}
	}
	return nil
}
