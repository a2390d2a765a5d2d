package restore_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func (c *cluster) expireAbove(t *testing.T, name string, bytes int64) {
	t.Helper()
	_, err := c.nodes[0].Broker().Caps().SetStream(t.Context(), name, func(c *caps.Cap) { c.Bytes, c.Expire = bytes, true })
	noError(t, err)
}

// putSlowly puts records of 128 KiB with distinct arrival times, and gives early expiry its time.
func (c *cluster) putSlowly(t *testing.T, name string, n int) map[place]uint64 {
	t.Helper()
	l := newLedger()
	for i := range n {
		noError(t, c.put(t.Context(), l, name, fmt.Sprint(i), 1, 128<<10))
		time.Sleep(2 * time.Millisecond)
	}
	time.Sleep(5 * time.Second)
	return l.seen
}

// The capped stream shares its segments with another one, and begins in the first release's layout.
func TestEarlyExpiryFreesSegmentsAndIsRestored(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, to := startUpgraded(t, ""), backup.Dir(t.TempDir())
		noError(t, c.put(t.Context(), newLedger(), "old-packs", "neighbour", 100, 10))
		neighbour := c.read(t, "old-packs")
		c.putSlowly(t, "old-rows", 140)
		c.backup(t, to)
		c.expireAbove(t, "old-rows", 1<<20)
		time.Sleep(3 * time.Second)
		newest := c.putSlowly(t, "old-rows", 8)

		dir, res := restored(t, to, c.backup(t, to))
		if want := len(neighbour) + len(newest); int(res.Records) != want {
			t.Errorf("the disks hold %d records, want %d", res.Records, want)
		}
		after := start(t, 1, dir)
		if !maps.Equal(after.read(t, "old-rows"), newest) || !maps.Equal(after.read(t, "old-packs"), neighbour) {
			t.Error("the restored streams differ")
		}
		if newest = after.putSlowly(t, "old-rows", 8); !maps.Equal(after.read(t, "old-rows"), newest) {
			t.Error("the restored cap does not expire records")
		}
	})
}

func TestEarlyExpiryDeletesWholeTieredObjects(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTiered(t)
		for range 3 {
			c.putMiB(t, 2)
			c.evict(t)
		}
		c.expireAbove(t, "s", 3<<20)
		testenv.Eventually(t, "the oldest object is deleted", func() bool { return len(c.objects(t)) == 2 })
		if got := len(c.read(t, "s")); got != 64 {
			t.Errorf("%d records remain, want the 64 of two objects", got)
		}
		c.putMiB(t, 1)
		testenv.Eventually(t, "the next object is deleted", func() bool { return len(c.objects(t)) == 1 })
	})
}
