package tier

import (
	"bytes"
	"testing"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/stream"
)

// Test binaries overwrite memory that is returned, so a block stays valid exactly as long as its page is not reused.
func TestAPageIsReusedOnlyAfterItsEvictionAndItsLastReader(t *testing.T) {
	h := newHistory(t, 1, 1, 64, 2<<10)
	c := NewClient(h.store, 4<<20)
	defer c.Close()
	read := func(a *borrow.Arena) []byte {
		return must(c.Read(t.Context(), h.refs[0], Query{Shard: shardID(0), From: 1, MaxRecords: 1, MaxBytes: 1, Arena: a})).Blocks[0].Encoded()
	}
	evict := func() {
		c.LimitCache(0)
		c.LimitCache(4 << 20)
	}
	var first, second borrow.Arena
	block := read(&first)
	want := bytes.Clone(block)
	must(stream.ParseStoredBlock(want))
	check := func(when string, intact bool) {
		t.Helper()
		if bytes.Equal(block, want) != intact {
			t.Fatalf("%s: the block is intact: %v, want %v", when, !intact, intact)
		}
	}
	if first.Held() == 0 {
		t.Error("the arena does not count the page")
	}
	first.Release()
	check("cached", true)
	read(&first)
	read(&second)
	evict()
	first.Release()
	check("evicted, with a reader left", true)
	second.Release()
	check("evicted, without readers", false)

	block = read(nil)
	read(&first)
	first.Release()
	evict()
	check("evicted, after a reader that may keep it", true)
}
