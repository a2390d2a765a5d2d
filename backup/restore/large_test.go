package restore_test

import (
	"maps"
	"testing"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// Records that are larger than a piece of a backup come back as they were.
func TestLargeRecordsAreRestored(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l, to := start(t, 1, ""), newLedger(), t.TempDir()
		c.create(t, "s", 1)
		if err := c.nodes[0].Broker().SetMaxRecordSize(t.Context(), "s", stream.MaxRecordBytes>>10); err != nil {
			t.Fatal(err)
		}
		if _, err := c.client.WaitActive(t.Context(), "s"); err != nil {
			t.Fatal(err)
		}
		if err := c.put(t.Context(), l, "s", "large", 2, stream.MaxRecordBytes-100); err != nil {
			t.Fatal(err)
		}
		dir, _ := restored(t, backup.Dir(to), c.backup(t, backup.Dir(to)))
		if got := start(t, 1, dir).read(t, "s"); !maps.Equal(got, l.copy()) {
			t.Errorf("%d records are there, want %d", len(got), len(l.copy()))
		}
	})
}
