package restore_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/stream"
)

// movingShard is the only shard of stream "s", with what was written to it.
type movingShard struct {
	written    *ledger
	checkpoint stream.Position
	epoch      uint64
}

// check compares the shard's records and checkpoint with what was written, and returns its last position.
func (s *movingShard) check(t *testing.T, c *cluster) (last stream.Position) {
	t.Helper()
	c.wantRecords(t, "s", s.written)
	for r, err := range c.client.ReadShard(t.Context(), "s", stream.ShardName(0), client.Horizon()) {
		if err != nil || r.Sequence.Position <= last {
			t.Fatalf("position %d follows %d: %v", r.Sequence.Position, last, err)
		}
		last = r.Sequence.Position
	}
	if s.checkpoint != 0 {
		group, err := c.client.DescribeGroup(t.Context(), "s", "app")
		if err != nil || group.Shards[0].Next != s.checkpoint {
			t.Fatalf("got %+v, %v; want checkpoint %d", group, err, s.checkpoint)
		}
	}
	return last
}

// advance adds records, checks everything, stores a checkpoint, and moves the shard to the next of three groups.
func (s *movingShard) advance(t *testing.T, c *cluster) {
	t.Helper()
	noError(t, c.put(t.Context(), s.written, "s", fmt.Sprint(len(s.written.seen)), 20, 100))
	s.checkpoint = s.check(t, c)
	beat := client.Heartbeat{Group: "app", Member: rand.Text(), Start: client.Horizon()}
	var lease client.HeldLease
	testenv.Eventually(t, "the shard is leased", func() bool {
		granted, _ := c.client.Heartbeat(t.Context(), "s", beat)
		for _, l := range granted.Leases {
			lease = l.HeldLease
		}
		return lease.Epoch != 0
	})
	errs, err := c.client.Checkpoint(t.Context(), "s", "app", beat.Member, []client.ShardCheckpoint{{HeldLease: lease, Next: s.checkpoint}})
	if err != nil || errs[0] != nil || lease.Epoch <= s.epoch {
		t.Fatalf("checkpoint in epoch %d, after epoch %d: %v, %v", lease.Epoch, s.epoch, errs, err)
	}
	s.epoch, beat.Leave = lease.Epoch, true
	_, err = c.client.Heartbeat(t.Context(), "s", beat)
	noError(t, err)

	b := c.nodes[0].Broker()
	noError(t, b.Cluster().ReadBarrier(t.Context()))
	streams, _ := b.Cluster().Metadata().List(stream.Realm{}, "", 10)
	found := streams[slices.IndexFunc(streams, func(s *metadata.Stream) bool { return s.Name == "s" })]
	noError(t, b.MoveShards(t.Context(), found.ID, []spans.Move{{To: found.Shards()[0].Group%3 + 1}}))
}

// The shard has records in three groups, two spans in one of them, and outdated checkpoints in two.
func TestMovedShardIsRestoredAndRecovered(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, to, shard := start(t, 1, "", withGroups(3)), backup.Dir(t.TempDir()), &movingShard{written: newLedger()}
		c.create(t, "s", 1)
		var m *backup.Manifest
		for range 4 {
			shard.advance(t, c)
			m = c.backup(t, to) // each extends the one before
		}
		c.stop(t)
		verified, err := verify(t, to, m)
		noError(t, err)
		dir, whole := restored(t, to, m)
		dirs := tempDirs(t, 3)
		if inParts := restoreParts(t, restore.Config{From: to, Manifest: m}, dirs); inParts != 80 || whole.Records != 80 || verified.Records != 80 {
			t.Errorf("of 80 records, %d were verified, %d restored, and %d restored in parts", verified.Records, whole.Records, inParts)
		}
		c = start(t, 1, dir)
		shard.check(t, c)
		c.stop(t)

		continues := func(dirs []string) {
			t.Helper()
			c := startIn(t, dirs)
			c.waitReplicated(t, len(dirs))
			shard.advance(t, c)
			shard.check(t, c)
			c.stop(t)
		}
		continues(dirs)
		recoverParts(t, dirs[1:])
		continues(dirs[1:])
		_, _, err = recovery.Run(recovery.Config{Dir: dirs[2], Random: rand.Reader, Now: time.Now})
		noError(t, err)
		continues(dirs[2:])
	})
}
