package restore_test

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/stream"
)

// A cluster that is larger than the lost one adds groups, which must skip its positions too.
func TestAddedGroupsAreRaisedToo(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, to := start(t, 1, "", withGroups(1)), backup.Dir(t.TempDir())
		m := old.backup(t, to)
		old.stop(t)
		var dir string
		growsAfter := func(nodes int, prepare func()) {
			floor, err := kind.Floor(0, time.Now())
			noError(t, err)
			prepare()
			c, l, name := start(t, nodes, dir, withReplicas(3)), newLedger(), fmt.Sprint("s", nodes)
			testenv.Eventually(t, "a group is added", func() bool { return c.nodes[0].Broker().Topology().Complete(uint32(nodes)) })
			c.create(t, name, 2*nodes)
			noError(t, c.put(t.Context(), l, name, name, 100, 10))
			for at := range l.seen {
				if seq, err := stream.ParseSequence(at.sequence); err != nil || uint64(seq.Position) < floor {
					t.Fatalf("%d nodes issued position %d, which is below %d: %v", nodes, seq.Position, floor, err)
				}
			}
			c.stop(t)
		}
		growsAfter(2, func() { dir, _ = restored(t, to, m) })
		growsAfter(3, func() {
			_, _, err := recovery.Run(recovery.Config{Dir: dir, Random: rand.Reader, Now: time.Now})
			noError(t, err)
		})
	})
}
