package storage

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/storage/key"
)

// A range delete gives the space back although nothing is written after it: a
// full disk must become free when something is deleted.
func TestDeletedSpaceComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: 1 << 20})
		defer mustClose(t, s)
		row := func(i uint32) []byte { return binary.BigEndian.AppendUint32([]byte{0x42}, i) }
		commit := func(fill func(b *Batch)) {
			t.Helper()
			b := s.NewBatch()
			defer b.Close()
			fill(b)
			if err := b.Commit(true); err != nil {
				t.Fatal(err)
			}
		}
		value := bytes.Repeat([]byte{7}, 64<<10)
		for i := range uint32(256) {
			commit(func(b *Batch) { b.Set(row(i), value) })
		}
		time.Sleep(time.Minute)
		before := s.Metrics().TableBytes
		commit(func(b *Batch) { b.DeleteRange(row(0), row(256)) })
		time.Sleep(2 * reclaimAfter)
		if after := s.Metrics().TableBytes; before < 15<<20 || after > before/4 {
			t.Fatalf("%d bytes before, %d after", before, after)
		}
	})
}

// Blocks of a shard that is deleted lie between those of others, in tables that have to be written again. Pebble
// would leave the delete in a level above them, as long as other tables can move.
func TestSpaceAmidLiveBlocksComesBack(t *testing.T) {
	for _, restart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			cfg := Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable}
			s := open(t, cfg)
			defer func() { mustClose(t, s) }()
			for n := range uint64(48) {
				writeSegment(t, s, n)
			}
			if err := s.Flush(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			before := s.Metrics().TableBytes
			b := s.NewBatch()
			const deleted = 40 // blocks
			for n := range uint64(deleted) {
				b.DeleteRange(key.BlockBounds(1, 0, n, blockKey(n, 7).Shard))
			}
			if err := b.Commit(true); err != nil {
				t.Fatal(err)
			}
			b.Close()
			if restart {
				mustClose(t, s)
				s = open(t, cfg)
			}
			time.Sleep(2 * reclaimAfter)
			if after := s.Metrics().TableBytes; after > before-(deleted-1)<<16 {
				t.Errorf("restart %v: %d bytes before, %d after %d were deleted", restart, before, after, deleted<<16)
			}
		})
	}
}
