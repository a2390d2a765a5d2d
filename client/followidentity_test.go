package client

import (
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// A released node lists no stream IDs, and here the two lists have no shard in common.
func TestFollowerRecognizesTheShardsOfAnotherStream(t *testing.T) {
	list := func(index uint32, createdSec int64) []ShardInfo {
		s := ShardInfo{ID: stream.ShardName(index), Range: stream.HashRange{End: stream.HashKey{Hi: 1}}}
		s.Start.CreatedSec = createdSec
		return []ShardInfo{s}
	}
	f := &Follower{parents: map[string][]string{}, listed: map[string]ShardInfo{}}
	if err := f.remember(list(5, 200)); err != nil {
		t.Fatal(err)
	}
	if err := f.remember(list(4, 100)); err != nil {
		t.Errorf("an ancestor: %v", err)
	}
	if err := f.remember(list(0, 300)); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("the first shard of a later stream: got %v, want CodeNotFound", err)
	}
}
