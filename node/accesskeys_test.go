package node

import (
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func TestChangedKeyIsKnownOnEveryNodeAtOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(_ int, cfg *Config) { cfg.GRPC = testnet.Listen(t) })
		expect := func(id string, want bool) {
			t.Helper()
			for _, n := range c.nodes {
				if _, known := n.Broker().Key(id); known != want {
					t.Errorf("node %s knows the key: %t, want %t", n.ID(), known, want)
				}
			}
		}
		for _, via := range c.nodes {
			admin := c.client(via.Addr().GRPC)
			key, err := admin.CreateKey(t.Context(), client.KeySpec{})
			if err != nil {
				t.Fatal(err)
			}
			expect(key.ID, true)
			if err := admin.DeleteKey(t.Context(), key.ID); err != nil {
				t.Fatal(err)
			}
			expect(key.ID, false)
		}
	})
}
