package damage

import (
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// moveShards moves two shards, if the cluster's format version allows that.
func (c *cluster) moveShards(rng *rand.Rand, via *member) {
	c.t.Helper()
	if c.layout.version >= metadata.VersionRepair {
		c.eventually("a move", func() error {
			_, err := clustertest.MoveSome(c.t.Context(), via.broker(), rng, "s", 2)
			return err
		})
	}
}

func TestBackupsAmidMovesReshardsAndDamageAreWhole(t *testing.T) {
	simulate(t, 3, current, nil, func(c *cluster) {
		rng := rand.New(rand.NewPCG(testenv.Seed(t), 0))
		for round := range 4 {
			c.put(200)
			c.moveShards(rng, c.nodes[round%3])
			c.put(200)
			c.damageRecord(rng, c.nodes[0], map[string]*member{})
			var changes sync.WaitGroup
			changes.Go(func() {
				for range 5 {
					c.moveShards(rng, c.nodes[1])
				}
				c.eventually("a reshard", func() error {
					_, err := c.nodes[1].broker().UpdateShardCount(c.t.Context(), "s", 4-round%2)
					return err
				})
			})
			saved, err := c.backUp()
			changes.Wait()
			if c.check(err); saved != len(c.acknowledged()) {
				c.t.Fatalf("the backup has %d of %d records", saved, len(c.acknowledged()))
			}
			c.readAll()
		}
		c.verifyWhole()
		c.inspect()
	})
}
