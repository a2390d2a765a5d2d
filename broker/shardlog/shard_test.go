package shardlog

import (
	"testing"
	"unsafe"
)

func TestShardHasTwoCacheLines(t *testing.T) {
	if size := unsafe.Sizeof(shard{}); size > 128 {
		t.Errorf("a shard has %d bytes: what not every block needs belongs to its standing", size)
	}
}
