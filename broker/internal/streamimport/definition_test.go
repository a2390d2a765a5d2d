package streamimport

import (
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// splitStream has a shard whose parent has expired, and its two children.
func splitStream() *metadata.BeginRestore {
	halves := stream.EvenRanges(2)
	return &metadata.BeginRestore{
		Name: "s", RetentionHours: 24, Settings: metadata.Settings{RestoredFrom: 1, Queues: 2},
		Shards: []metadata.Shard{
			{ID: stream.ShardID{Index: 2}, Range: stream.EvenRanges(1)[0], Parent: 0, Adjacent: 1, CreatedSec: 99},
			{ID: stream.ShardID{Index: 3}, Range: halves[0], Parent: 2, Adjacent: -1},
			{ID: stream.ShardID{Index: 4}, Range: halves[1], Parent: 2, Adjacent: -1},
		},
	}
}

func TestDefinitions(t *testing.T) {
	c, open, err := parseDefinition(metadata.Encode(splitStream(), 0), 0)
	if err != nil || open != 2 || c.Shards[0].CreatedSec != 0 || c.Shards[2].CreatedSec != 1 || c.Settings.Queues != 0 {
		t.Fatalf("got %+v with %d open shards, %v", c, open, err)
	}
	for name, spoil := range map[string]func(*metadata.BeginRestore){
		"no shards":         func(c *metadata.BeginRestore) { c.Shards = nil },
		"gap":               func(c *metadata.BeginRestore) { c.Shards = c.Shards[:2] },
		"overlap":           func(c *metadata.BeginRestore) { c.Shards[1].Range = c.Shards[0].Range },
		"cycle":             func(c *metadata.BeginRestore) { c.Shards[0].Parent = 3 },
		"repeated shard":    func(c *metadata.BeginRestore) { c.Shards[2].ID.Index = 3 },
		"repeated consumer": func(c *metadata.BeginRestore) { c.Consumers = []metadata.Consumer{{Name: "a"}, {Name: "a"}} },
		"internal name":     func(c *metadata.BeginRestore) { c.Name = "000000000000/channel-us-east-1/s" },
		"no retention":      func(c *metadata.BeginRestore) { c.RetentionHours = 0 },
		"no origin":         func(c *metadata.BeginRestore) { c.Settings.RestoredFrom = 0 },
		"far future":        func(c *metadata.BeginRestore) { c.MinCreatedSec = 1 << 50 },
	} {
		c := splitStream()
		spoil(c)
		if _, _, err := parseDefinition(metadata.Encode(c, 0), 0); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzDefinition(f *testing.F) {
	f.Add(metadata.Encode(splitStream(), 0))
	f.Add(metadata.Encode(&metadata.DeleteStream{Name: "s"}, 0))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, open, err := parseDefinition(b, 0)
		if err != nil {
			return
		}
		if _, again, err := parseDefinition(metadata.Encode(c, 0), 0); err != nil || again != open || open == 0 {
			t.Fatalf("%d open shards, then %d, %v", open, again, err)
		}
	})
}
