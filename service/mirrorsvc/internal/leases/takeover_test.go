package leases

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

func TestCheckReached(t *testing.T) {
	// Shard 0 has expired. Shards 1 and 2 were merged into 3, which was split into 4 and 5.
	orders := Stream{Name: "orders", Shards: []mirror.Shard{
		{Index: 1, Parent: 0, Adjacent: -1},
		{Index: 2, Parent: 0, Adjacent: -1},
		{Index: 3, Parent: 1, Adjacent: 2},
		{Index: 4, Parent: 3, Adjacent: -1},
		{Index: 5, Parent: 3, Adjacent: -1},
	}}
	for name, c := range map[string]struct {
		ours, theirs     string
		shard, theirsFor uint32
		behind           bool
	}{
		"equal":              {ours: "50", theirs: "50"},
		"ahead":              {ours: "50", theirs: "100"},
		"behind":             {ours: "100", theirs: "50", behind: true},
		"in an aggregate":    {ours: "50 checkpointSub=10", theirs: "50 checkpointSub=9", behind: true},
		"finished there":     {ours: "50", theirs: shardEnd},
		"finished here":      {ours: shardEnd, theirs: "50", behind: true},
		"no position here":   {ours: latest, theirs: trimHorizon},
		"no position there":  {ours: "50", theirs: latest, behind: true},
		"expired":            {ours: "50", theirs: "7", theirsFor: 1},
		"cleaned up":         {ours: "50", shard: 2, theirs: trimHorizon, theirsFor: 5},
		"still at a parent":  {ours: "50", shard: 3, theirs: "99", theirsFor: 1, behind: true},
		"only a sibling":     {ours: "50", shard: 4, theirs: "99", theirsFor: 5, behind: true},
		"not started either": {ours: trimHorizon, shard: 4, theirs: "99", theirsFor: 3},
	} {
		for _, prefix := range []string{"", "1:orders:5:"} {
			stored := tableOf(prefix+stream.ShardName(c.shard), "checkpoint="+c.ours)
			stored["Leader"] = itemOf("entityType=LEADER")
			err := checkReached(stored, tableOf(prefix+stream.ShardName(c.theirsFor), "checkpoint="+c.theirs), []Stream{{Name: "clicks"}, orders}, "orders")
			if c.behind != (err != nil) || err != nil && !strings.Contains(err.Error(), "behind") {
				t.Errorf("%s, prefix %q: %v", name, prefix, err)
			}
		}
	}
	if checkReached(nil, tableOf(stream.ShardName(1), "checkpoint=5"), []Stream{{Name: "clicks"}, orders}, "") == nil {
		t.Error("a table that does not name its stream was accepted")
	}
}
