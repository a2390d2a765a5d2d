package damage

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/internal/testkit/videotest"
	"github.com/runnel-io/runnel/node"
)

func TestVideoIsRepaired(t *testing.T) {
	var simulated *testing.T
	withHTTP := func(cfg *node.Config) {
		if simulated != nil {
			cfg.HTTP = testnet.Listen(simulated)
		}
	}
	simulate(t, 3, current, withHTTP, func(c *cluster) {
		simulated = c.t
		c.restart(nil)
		via := func(m *member) videotest.Camera { return videotest.Camera{T: c.t, Addr: m.process.Load().Addr().HTTP} }
		via(c.nodes[0]).Call("createStream", `"DataRetentionInHours":1`)
		for i, m := range c.nodes {
			via(m).Record(i, i+1)
		}
		c.verifyWhole()
		c.restart(func() {
			for i, m := range c.nodes {
				for _, p := range m.find(string(videotest.Frame(i)[100_000:][:32])) {
					m.inflict(flip, p)
				}
			}
		})
		for _, m := range c.nodes {
			if got := via(m).Replay(); len(got) != 3 {
				c.t.Errorf("node %s has the seconds %v, want three", m.name, got)
			}
		}
		if c.verifyWhole() == 0 {
			c.t.Error("nothing was repaired")
		}
		c.inspect()
	})
}
