package producer

import (
	"math"
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A list whose pages are of different times, with the parents of a merge and their child, gives
// way to the right one, though no shard in that is newer.
func TestListOfTwoTimesIsCorrected(t *testing.T) {
	p, err := New(nil, "s", Config{}) // without records, it makes no calls
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close(t.Context()) }()
	half := stream.HashKey{Hi: 1 << 63}
	parents := []client.ShardInfo{
		{Index: 0, Range: stream.HashRange{End: stream.HashKey{Hi: half.Hi - 1, Lo: math.MaxUint64}}},
		{Index: 1, Range: stream.HashRange{Start: half, End: everyKey.End}},
	}
	child := client.ShardInfo{Index: 2, Range: everyKey}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, list := range []struct {
		infos []client.ShardInfo
		news  bool
	}{
		{append(parents, child), true}, {[]client.ShardInfo{child}, true}, {[]client.ShardInfo{child}, false}, {parents, false}, {nil, false},
	} {
		if got := p.shards.learn(list.infos); got != list.news {
			t.Errorf("list %d is news: %v", i, got)
		}
	}
	if len(p.shards.open) != 1 || p.shards.open[0].index != child.Index {
		t.Errorf("%d shards are open", len(p.shards.open))
	}
}
