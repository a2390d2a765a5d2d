package node

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"google.golang.org/grpc/connectivity"
)

const (
	// goneEvery is how often a node looks whether those that lead are there.
	goneEvery = 100 * time.Millisecond
	goneWait  = 200 * time.Millisecond
	// goneAgain is how long it then leaves them alone: a leader that others reach
	// must not be unseated again and again by one that does not.
	goneAgain = 5 * time.Second
)

// watchLeaders notices that the process of a leader has ended: its machine refuses
// connections. The groups that it led need not wait then until they have not heard
// of it for long. Nothing follows from a node that does not answer.
func (n *Node) watchLeaders(ctx context.Context) {
	tick := time.NewTicker(goneEvery)
	defer tick.Stop()
	told := map[string]time.Time{}
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		for _, node := range n.broker.LeadersElsewhere() {
			if time.Since(told[node]) < goneAgain || !n.refused(ctx, node) {
				continue
			}
			told[node] = time.Now()
			n.log.Info("a leader's process has exited", "node", node)
			n.broker.LeaderGone(ctx, node)
		}
	}
}

// refused tells whether the connection to a node is broken because nobody listens
// there any more. A firewall can refuse connections too, but then the node's own streams stay open.
func (n *Node) refused(ctx context.Context, node string) bool {
	conn, err := n.peers.Conn(node)
	return err == nil && conn.GetState() == connectivity.TransientFailure && !n.peers.Calling(node) && n.refuses(ctx, node)
}

// refuses tells whether a node's machine answers that nobody listens there.
func (n *Node) refuses(ctx context.Context, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, goneWait)
	defer cancel()
	dial := n.cfg.Dial
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	c, err := dial(ctx, n.whereIs(node))
	if err == nil {
		_ = c.Close() // it is back
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
