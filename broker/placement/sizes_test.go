package placement

import (
	"slices"
	"testing"
)

func diskAt(percent int64) Disk { return Disk{UsedBytes: percent << 30, TotalBytes: 100 << 30} }

func TestNoMoveForBalanceFillsADisk(t *testing.T) {
	groups := []Replicas{{1, []string{"a", "b"}}, {2, []string{"a", "b"}}}
	for _, zone := range []string{"", "shared"} {
		nodes := []Node{{ID: "a", Zone: zone}, {ID: "b", Zone: zone}, {ID: "c"}}
		for target, want := range map[Disk]bool{diskAt(80): true, diskAt(88): false, {Full: true}: false} {
			z := Sizes{Disks: map[string]Disk{"a": diskAt(95), "b": diskAt(95), "c": target}, Bytes: map[uint32]int64{1: 5 << 30, 2: 5 << 30}}
			if _, _, _, got := z.Rebalance(groups, nil, nodes); got != want {
				t.Errorf("zone %q, target %+v: a replica moves: %t", zone, target, got)
			}
		}
	}
}

func TestReplacementAvoidsUnreachableAndFullNodes(t *testing.T) {
	nodes := []Node{{ID: "a", State: Draining}, {ID: "b", Zone: "x"}, {ID: "full"}, {ID: "silent"}, {ID: "usable", Zone: "x"}}
	z := Sizes{Disks: map[string]Disk{"a": {}, "b": {}, "full": diskAt(89), "usable": diskAt(70)}, Bytes: map[uint32]int64{1: 15 << 30}}
	if got, _ := z.Replicate(Replicas{1, []string{"a", "b"}}, nil, nodes, 2, false); !slices.Equal(got, []string{"b", "usable"}) {
		t.Errorf("the group is assigned to %v", got)
	}
}
