//go:build faults

package cluster

import (
	"testing"
	"time"
)

// TestFreeze freezes the leader of a data group for ten seconds. When it goes on
// it has been a leader for the time in between, by its own clock.
func TestFreeze(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	victim := c.leads()
	begun := time.Now()
	l.outage("SIGSTOP of the leader of a data group", c.but(victim), c.nodes[victim].Freeze)
	time.Sleep(time.Until(begun.Add(10 * time.Second)))
	l.outage("SIGCONT ten seconds later", []int{1, 2, 3}, c.nodes[victim].Thaw)
	l.verify(1, 2, 3)
	c.stop()
}
