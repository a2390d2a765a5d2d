package restore_test

import (
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
)

// startUpgraded starts three nodes that stored records at the released format version, and were
// then upgraded and finalized. They therefore have the rows that only the old layouts write.
func startUpgraded(t *testing.T, dir string, edit ...func(*node.Config)) *cluster {
	t.Helper()
	var disks []storage.FS
	old := start(t, 3, dir, append(edit, func(cfg *node.Config) {
		cfg.Broker.Supports = metadata.VersionDense
		disks = append(disks, cfg.FS)
	})...)
	for name, shards := range map[string]int{"old-rows": 1, "old-packs": 16} {
		old.create(t, name, shards)
		check(t, old.put(t.Context(), newLedger(), name, name, 100, 10))
	}
	old.stop(t)
	c := start(t, 3, dir, append(edit, func(cfg *node.Config) { cfg.FS, disks = disks[0], disks[1:] })...)
	testenv.Eventually(t, "finalize", func() bool {
		return c.nodes[0].Broker().Change(t.Context(), broker.Change{Op: broker.ChangeFinalize, Version: metadata.ProgramVersion}) == nil
	})
	for _, n := range c.nodes {
		testenv.Eventually(t, "the new version", func() bool { return n.Broker().Topology().Version == metadata.ProgramVersion })
	}
	return c
}
