package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

const (
	// maxSkew is how far a leader's clock may differ from those of a majority.
	maxSkew = 500 * time.Millisecond
	// clockTimeout is how long other nodes may take to report their clocks.
	clockTimeout = 500 * time.Millisecond
	// transferTimeout bounds the transfer of leadership away from a node whose clock is off.
	transferTimeout = 10 * time.Second
)

// handleClock returns this node's wall clock in milliseconds.
func (c *Cluster) handleClock(context.Context, Empty) (int64, error) { return c.NowMs(), nil }

// CheckClock returns nil if this node's clock agrees with a majority of the group's replicas.
// Otherwise it starts to transfer leadership, because arrival times and expiry follow the leader's
// clock.
func (c *Cluster) CheckClock(ctx context.Context, g *Replica) error {
	replicas := c.meta.Topology().Replicas(g.ID)
	if c.Standalone() || len(replicas) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	agree := 1 // this node
	var told []string
	for _, node := range replicas {
		if node == c.NodeID() {
			continue
		}
		all.Go(func() {
			off, err := c.skew(ctx, node)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				told = append(told, fmt.Sprintf("cannot read the clock of node %s: %v", node, err))
			case off > maxSkew || off < -maxSkew:
				told = append(told, fmt.Sprintf("the clock of node %s is %v ahead of this one", node, off.Round(time.Millisecond)))
			default:
				if agree++; agree > len(replicas)/2 {
					cancel() // do not wait for unreachable nodes
				}
			}
		})
	}
	all.Wait()
	if agree > len(replicas)/2 {
		return nil
	}
	go c.transferLeadership(g)
	return fmt.Errorf("this node's clock agrees with only %d of %d replicas: %s", agree, len(replicas), strings.Join(told, "; "))
}

// skew returns how far a node's clock is ahead of this one's. Uncertainty from the round trip counts
// in favor of agreement.
func (c *Cluster) skew(ctx context.Context, node string) (time.Duration, error) {
	begun := c.cfg.Elapsed()
	theirs, err := AtNode(ctx, c, node, callClock, Empty{})
	if err != nil {
		return 0, err
	}
	way := c.cfg.Elapsed() - begun
	off := time.UnixMilli(theirs).Add(way / 2).Sub(c.cfg.Now())
	if off > 0 {
		return max(0, off-way/2), nil
	}
	return min(0, off+way/2), nil
}

func (c *Cluster) transferLeadership(g *Replica) {
	ctx, cancel := context.WithTimeout(c.ctx, transferTimeout)
	defer cancel()
	if err := c.transferAway(ctx, g.Raft); err != nil {
		c.log.Warn("cannot transfer leadership", "group", g.ID, "error", err)
	}
}
