package top

import "testing"

func TestMovedShardKeepsItsRate(t *testing.T) {
	for name, onOldLeader := range map[string][]shard{
		"after the move":      nil,
		"both nodes claim it": {{stream: "s", leads: true, in: 2000}},
	} {
		before, now := looks(t)
		before.Nodes[0].Answer, before.Nodes[1].Answer = told(t, 1, shard{stream: "s", leads: true, in: 1000}), told(t, 1)
		now.Nodes[0].Answer, now.Nodes[1].Answer = told(t, 1, onOldLeader...), told(t, 1, shard{stream: "s", leads: true, in: 2000})
		v := Between(&before, &now, ByUse)
		if len(v.Shards) != 1 || v.Shards[0].InRecords != 100 || v.Nodes[0].Shards+v.Nodes[1].Shards != 1 {
			t.Errorf("%s: want one shard with one leader and 100 records a second, got %+v", name, v)
		}
	}
}
