package client

import (
	"context"
	"hash/crc32"
	"sync"
)

// spreadSubscriptions is how many subscriptions to one stream take turns on the connections with a node.
const spreadSubscriptions = 16

// subscriptionCounts counts a node's subscriptions by stream.
type subscriptionCounts struct {
	mu sync.Mutex
	of map[string]int
}

func (c *subscriptionCounts) add(name string, n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = map[string]int{}
	}
	if c.of[name] += n; c.of[name] == 0 {
		delete(c.of, name)
	}
	return c.of[name]
}

// gathered returns the lane whose feed should carry a subscription that lasts until ctx ends, if it is l's turn.
// A node reads a stream's files once for each feed that replays it, so the shards of a wide stream share one.
func (l *lane) gathered(ctx context.Context, name string) *lane {
	e := l.node
	if len(e.lanes) == 1 {
		return l
	}
	n := e.subscriptions.add(name, 1)
	context.AfterFunc(ctx, func() { e.subscriptions.add(name, -1) })
	home := e.lanes[crc32.ChecksumIEEE([]byte(name))%uint32(len(e.lanes))]
	if n <= spreadSubscriptions || !home.ready() && l.ready() {
		return l
	}
	return home
}
