package restore_test

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
)

// Each form of block is in an increment of its own, and is restored as it was stored.
func TestBlocksOfEveryFormAreRestored(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, ring := t.Context(), clustertest.Keys(t)
		withRing := func(cfg *node.Config) { cfg.Keys = ring }
		c, l, to := start(t, 1, "", withRing), newLedger(), backup.Dir(t.TempDir())
		put := func(count int, data []byte) {
			results, err := c.client.PutMany(ctx, "s", slices.Repeat([]client.Record{{PartitionKey: "k", Data: data}}, count))
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range results {
				l.add("s", r.Sequence, "k", data)
			}
		}
		c.create(t, "s", 1)
		var m *backup.Manifest
		want := blockmix.Counts{}
		for _, form := range blockmix.Forms {
			testenv.EventuallyNoError(t, "the settings change", func() error { return form.Set(ctx, c.nodes[0].Broker(), "s") })
			put(1, blockmix.Data(fmt.Sprint(form), 100_000))
			put(500, nil) // when compressed, this block has fewer bytes than records
			want[form], m = 2, c.backup(t, to)
		}
		c.stop(t)

		dir, res := restored(t, to, m)
		if int(res.Records) != len(l.seen) {
			t.Errorf("the restore reports %d records, want %d", res.Records, len(l.seen))
		}
		c = start(t, 1, dir, withRing)
		put(500, nil) // the settings are restored too
		want[blockmix.Forms[len(blockmix.Forms)-1]]++
		if got := c.read(t, "s"); !maps.Equal(got, l.seen) {
			t.Errorf("the %d records differ from the %d that were put", len(got), len(l.seen))
		}
		if got, err := blockmix.Count(ctx, c.nodes[0].Broker(), "s", 0); err != nil || !maps.Equal(got, want) {
			t.Errorf("the blocks are %v, want %v: %v", got, want, err)
		}
		c.stop(t)
		if report, err := inspect.Run(ctx, inspect.Config{Dir: dir}); err != nil || len(report.Findings) > 0 {
			t.Errorf("inspect: %+v, %v", report, err)
		}
	})
}

func TestDependentAndVectorBlocksAreRestored(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l, to := start(t, 1, ""), newLedger(), backup.Dir(t.TempDir())
		scan := func() blockmix.Stored {
			stored, err := blockmix.Scan(c.nodes[0].Broker().Cluster().Store())
			if err != nil {
				t.Fatal(err)
			}
			return stored
		}
		c.create(t, "s", 32)
		var m *backup.Manifest
		var want blockmix.Stored
		for _, increment := range []string{"first", "second"} {
			records := append(blockmix.Events(increment, 100), blockmix.Large(increment))
			results, err := c.nodes[0].Broker().Put(t.Context(), "s", records)
			if err != nil {
				t.Fatal(err)
			}
			for i, r := range records {
				l.add("s", results[i].Sequence, r.PartitionKey, r.Data)
			}
			before := want
			if m, want = c.backup(t, to), scan(); want.Dependent == before.Dependent || want.Vector == before.Vector {
				t.Fatalf("the %s increment lacks a form: %+v after %+v", increment, want, before)
			}
		}
		c.stop(t)

		verified, err := restore.Verify(t.Context(), restore.Config{From: to, Manifest: m, Random: rand.Reader, Now: time.Now})
		if err != nil || int(verified.Records) != len(l.seen) {
			t.Errorf("the verification reports %d records, want %d: %v", verified.Records, len(l.seen), err)
		}
		dir, _ := restored(t, to, m)
		c = start(t, 1, dir)
		if got := c.read(t, "s"); !maps.Equal(got, l.seen) {
			t.Errorf("the %d records differ from the %d that were put", len(got), len(l.seen))
		}
		if got := scan(); got != want {
			t.Errorf("the restored blocks are %+v, want %+v", got, want)
		}
		c.stop(t)
		if report, err := inspect.Run(t.Context(), inspect.Config{Dir: dir}); err != nil || len(report.Findings) > 0 {
			t.Errorf("inspect: %+v, %v", report, err)
		}
	})
}
