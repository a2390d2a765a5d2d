//go:build faults

package cluster

import (
	"testing"
	"time"
)

// TestPartition cuts wires between nodes; the writers reach all of them throughout.
func TestPartition(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	for _, p := range []struct {
		name string
		cut  func(leader, a, b int)
		left func(leader, a, b int) []int // the nodes that can go on
	}{
		{
			"a leader is cut off from both others",
			func(leader, a, b int) { c.net.part(leader, a); c.net.part(leader, b) },
			func(_, a, b int) []int { return []int{a, b} },
		},
		{
			"a leader is not heard by the others",
			func(leader, a, b int) { c.net.mute(leader, a); c.net.mute(leader, b) },
			func(_, a, b int) []int { return []int{a, b} },
		},
		{
			"a leader does not hear the others",
			func(leader, a, b int) { c.net.mute(a, leader); c.net.mute(b, leader) },
			func(_, a, b int) []int { return []int{a, b} },
		},
		{
			"a leader and one other do not reach each other, the third reaches both",
			func(leader, a, _ int) { c.net.part(leader, a) },
			func(int, int, int) []int { return []int{1, 2, 3} },
		},
		{
			"two that do not lead the metadata do not reach each other",
			func(int, int, int) {
				m := c.leader(metadata)
				c.net.part(m%founders+1, (m+1)%founders+1)
			},
			func(int, int, int) []int { return []int{1, 2, 3} },
		},
	} {
		leader := c.leads()
		a, b := leader%founders+1, (leader+1)%founders+1
		left := p.left(leader, a, b)
		begun := time.Now()
		l.outage(p.name, left, func() { p.cut(leader, a, b) })
		time.Sleep(5 * time.Second)
		t.Logf("MEASURED %s: in all, the longest time without a put on some shard was %v",
			p.name, l.gap(begun, left...).Round(time.Millisecond))
		l.outage("mended: "+p.name, []int{1, 2, 3}, c.net.mend)
	}
	l.verify(1, 2, 3)
	c.stop()
}
