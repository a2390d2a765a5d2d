package restore_test

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

func TestCompressionSettingAndRatioSurviveTieringAndRestore(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, to, ctx := startTiered(t), backup.Dir(t.TempDir()), t.Context()
		b := c.nodes[0].Broker()
		noError(t, b.SetCompression(ctx, "s", compression.Small))
		const recordBytes = 256 << 10
		put := func() {
			results, err := b.Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: make([]byte, recordBytes)}})
			noError(t, err)
			noError(t, results[0].Err)
		}
		put()
		c.ahead.Add(int64(2 * time.Hour))
		testenv.Eventually(t, "the first record is evicted", func() bool { return c.evictedBytes() > 0 })
		put()
		before := b.Caps().LedSizes(ctx)
		s := before[0]
		if framing := s.Bytes + s.SavedBytes - 2*recordBytes; framing < 0 || framing > 200 || s.TieredBytes == 0 || s.Bytes > recordBytes/10 {
			t.Fatalf("a tiered and a local record of %d bytes measure %+v", recordBytes, s)
		}

		cfg := c.config(t, to, c.backup(t, to))
		_, err := restore.Run(ctx, cfg)
		noError(t, err)
		b = start(t, 1, cfg.Dir, func(cfg *node.Config) { cfg.TierTo = c.dir }).nodes[0].Broker()
		if got, err := b.Compression(ctx, "s"); err != nil || got.Setting != compression.Small {
			t.Errorf("restored compression = %+v, %v", got, err)
		}
		testenv.Eventually(t, "the restored sizes are the same", func() bool { return slices.Equal(b.Caps().LedSizes(ctx), before) })
	})
}
