package node

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
)

// crashInMoves moves the shards that are under load.
func crashInMoves(t *testing.T, otherRole bool) {
	c := newCrashCluster(t, nil)
	c.otherRole = otherRole
	c.leader(3)
	rng := rand.New(rand.NewPCG(c.rng.Uint64(), 5))
	for _, at := range []fault.Point{fault.MoveBegun, fault.MovePrepared, fault.MoveFenced, fault.MoveAdopted, fault.MoveRecorded} {
		meta, _ := c.leader(0)
		life := meta.life
		c.crashLeaderAt(meta, at, 0, func(*crashNode) {
			for c.ctx.Err() == nil && life.heard() { // a move does not begin while a group has no leader
				ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
				_, err := clustertest.MoveSome(ctx, life.node.Broker(), rng, crashStream, 2)
				if cancel(); err == nil {
					return
				}
				c.pause(200 * time.Millisecond)
			}
		})
	}
	c.same()
}
