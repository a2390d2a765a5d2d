package diskspace

import (
	"slices"
	"testing"
)

func TestPlan(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		spareMiB int64
		sizesMiB [][2]int64 // local and the leader's, of the groups from 1 on
		want     []uint32
	}{
		"nothing waits":                         {-100, nil, nil},
		"nothing was deleted":                   {-100, [][2]int64{{500, 600}, {500, 500}}, nil},
		"too little was deleted":                {-100, [][2]int64{{500, 450}, {500, 500}}, nil},
		"one group has shrunk":                  {-100, [][2]int64{{500, 510}, {500, 10}}, []uint32{2}},
		"only all groups together free enough":  {-100, [][2]int64{{60, 0}, {60, 0}}, []uint32{1, 2}},
		"another group has grown by more":       {-100, [][2]int64{{500, 1000}, {500, 10}}, nil},
		"other files fill the disk":             {-100, [][2]int64{{50, 0}}, nil},
		"a snapshot fits beside the replica":    {100, [][2]int64{{500, 50}}, nil},
		"a snapshot fits only in its place":     {100, [][2]int64{{50, 50}, {500, 520}}, []uint32{2}},
		"an erased replica does not fit either": {100, [][2]int64{{0, 200}}, nil},
	} {
		var waiting []sizes
		for i, s := range c.sizesMiB {
			waiting = append(waiting, sizes{uint32(i + 1), s[0] * mib, s[1] * mib})
		}
		if got := plan(waiting, c.spareMiB*mib); !slices.Equal(got, c.want) {
			t.Errorf("%s: got groups %v, want %v", name, got, c.want)
		}
	}
}
