package node

import (
	"net"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// Nodes that come back at other addresses are found there: one after the other, and all at once.
func TestAddressesMayChange(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx := testTime(t)
		c.create(ctx, "s", 3)
		for _, moving := range [][]int{{0}, {1}, {2}, {0, 1, 2}} {
			c.putNoted(ctx, l, 20, "")
			var listeners [3]net.Listener
			for _, i := range moving {
				c.close(i)
				listeners[i] = testnet.Listen(t)
				c.addrs[i] = listeners[i].Addr().String()
			}
			errs := make(chan error, len(moving))
			for _, i := range moving {
				go func() { errs <- c.start(i, listeners[i]) }()
			}
			for range moving {
				if err := <-errs; err != nil {
					t.Errorf("nodes %v have moved: %v", moving, err)
				}
			}
			if t.Failed() {
				return
			}
			for _, n := range c.nodes {
				testenv.Eventually(t, "each node knows the addresses, and serves everything", func() bool {
					for i, other := range c.nodes {
						if m, _ := n.Broker().Topology().Node(other.ID()); m.Peer != c.addrs[i] {
							return false
						}
					}
					return l.check(ctx, n.Broker(), "s") == nil
				})
			}
		}
	})
}
