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
	first, next stream.Position // of the first block, and behind the last
	row         []byte          // empty if there is none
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
		c.first, c.next = h.First, h.First
		c.row = putUint(putUint(append(c.row, rowVersion), uint64(h.First)), h.ArrivedMs)
	}
	gap := uint64(h.First-c.next) << 1
	if beginsRun {
		gap |= 1
	}
	c.row = putUint(putUint(putUint(putUint(putShard(c.row, id), gap), uint64(h.First-pack)), h.Count), h.Bytes)
	c.next = h.First + stream.Position(h.Count)
}

// eachContent tells the blocks of a row.
func eachContent(row []byte, each func(id stream.ShardID, h stream.BlockHeader, pack stream.Position, beginsRun bool)) error {
	const what = "contents row"
	r := &reader{b: row}
	if err := r.version(what); err != nil {
		return err
	}
	next, ms := r.position(), r.int()
	for len(r.b) > 0 {
		id, gap, within := r.shard(), r.uint(), r.position()
		h := stream.BlockHeader{First: next + stream.Position(gap>>1), ArrivedMs: ms, Count: r.uint32(), Bytes: r.uint()}
		if r.bad || h.Count == 0 || within >= h.First {
			return fmt.Errorf("%s: %w", what, errMalformed)
		}
		each(id, h, h.First-within, gap&1 == 1)
		next = h.First + stream.Position(h.Count)
	}
	return r.end(what)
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
	add := func(id stream.ShardID, h stream.BlockHeader, pack stream.Position, beginsRun bool) {
		s := m.shards[id]
		if s == nil || s.Phase == Deleting || s.FirstPosition == 0 || h.First < s.FirstPosition { // purged since; perhaps prepared again
			return
		}
		x := latest[s]
		if beginsRun || x == nil {
			x = &shard{open: opening{first: h.First, after: h.First - 1, arrivalMs: h.ArrivedMs}}
			latest[s] = x
		}
		x.addPack(pack, h.First+stream.Position(h.Count), h.Count)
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
