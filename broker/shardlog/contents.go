package shardlog

import (
	"encoding/binary"

	"github.com/runnel-io/runnel/broker/internal/contents"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// contentsKey sorts behind the group's row, as movesKey does.
func contentsKey(group uint32, class uint8, first stream.Position) []byte {
	return binary.BigEndian.AppendUint64(append(key.GroupState(group, "shardpacks"), class), uint64(first))
}

func contentsBounds(group uint32, class uint8) (lo, hi []byte) {
	return contentsKey(group, class, 0), contentsKey(group, class+1, 0)
}

// writeContents puts the rows of the entry that was applied into the batch.
func (m *Machine) writeContents(b *storage.Batch) {
	for class := range m.contents {
		if row, first := m.contents[class].Finish(); len(row) > 0 {
			b.Set(contentsKey(m.group, uint8(class), first), row)
		}
	}
}

// dropContents forgets the rows of a class, whose runs are all closed.
func (m *Machine) dropContents(b *storage.Batch, class uint8) {
	b.DeleteRange(contentsBounds(m.group, class))
	m.contents[class].Finish()
}

// restoreContents takes up the open runs of a segment. The row of a shard is at least as new
// as the end of its last closed run: all blocks behind it are of the open one.
func (m *Machine) restoreContents(r storage.Reader, in SegmentID) error {
	latest := map[*shard]*shard{} // each as if it had only its last run, as far as contents have told
	add := func(c contents.Block) {
		s, h := m.shards[c.Shard], c.BlockHeader
		if s == nil || s.Phase == Deleting || s.FirstPosition == 0 || h.First < s.FirstPosition { // purged since; perhaps prepared again
			return
		}
		x := latest[s]
		if c.BeginsRun || x == nil {
			x = &shard{open: &opening{first: h.First, after: h.First - 1, arrivalMs: h.ArrivedMs}}
			latest[s] = x
		}
		x.addBlock(&c)
		x.count(h)
		if x.LastPosition > s.LastPosition {
			s.count(h)
			s.last = in
		}
	}
	lo, hi := contentsBounds(m.group, in.Class)
	if err := scan(r, lo, hi, func(_, v []byte) error { return contents.Each(v, add) }); err != nil {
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
