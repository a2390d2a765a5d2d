package check

import (
	"math"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
)

func TestAChildWaitsForItsParentAndGrowsMeanwhile(t *testing.T) {
	shards := []mirror.Shard{{Parent: -1, Adjacent: -1, Closed: true}, {Index: 1, Adjacent: -1}, {Index: 2, Adjacent: -1}}
	c := costByShard(shards, map[uint32]backlog{
		0: {records: 96, bytes: 9600, readRate: 100, writeRate: 500},
		1: {records: 10, bytes: 1000, readRate: 100, writeRate: 50},
	})
	// The child begins after 100 s, with 6,000 bytes, and gains 50 a second. Shard 2 is taken to be like it.
	if c.seconds != 220 || c.records != 116 {
		t.Errorf("got %+v", c)
	}
}

func TestShardsOfARunnelShareTheNetwork(t *testing.T) {
	shards := []mirror.Shard{{Parent: -1, Adjacent: -1}, {Index: 1, Parent: -1, Adjacent: -1}}
	sampled := map[uint32]backlog{0: {records: 500, bytes: 5000}, 1: {records: 500, bytes: 5000}}
	if c := costByLink(shards, sampled, 200, 0, 2); c.seconds != 100+startSeconds || c.overrun != "" {
		t.Errorf("idle: %+v", c)
	}
	if c := costByLink(shards, sampled, 200, 21, 2); !math.IsInf(c.seconds, 1) || c.overrun == "" {
		t.Errorf("busy: %+v", c)
	}
}

func TestRoomOnDisk(t *testing.T) {
	const gib = 1 << 30
	for usedGiB, want := range map[int64]string{10: "PASSED", 80: "WARNING", 86: "FAILED"} {
		var got *runnelv1.CheckMirrorResponse
		disk := Disk{usedGiB * gib, 100 * gib}
		c := &checker{
			Config:  Config{Source: &connect.Source{}, Disks: Disks{Replicas: 3, Nodes: []Disk{disk, disk, disk}}},
			streams: []*streamCheck{{cost: &cost{backlog: backlog{bytes: 10 * gib}}}},
			reporter: &reporter{ctx: t.Context(), send: func(f *runnelv1.CheckMirrorResponse) error {
				got = f
				return nil
			}},
		}
		if c.reportTotal(); !strings.HasSuffix(got.GetResult().String(), want) || got.GetEstimate().GetDiskBytes() != 30*gib {
			t.Errorf("with %d GiB used: %v", usedGiB, got)
		}
	}
}
