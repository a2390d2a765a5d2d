package restore_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// TestBackupsHaveNoSecrets backs up a delivery stream that has a password, now and in the
// versions before. The restored one must say that it lacks it.
func TestBackupsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := start(t, 1, "")
		b := c.nodes[0].Broker()
		d := definition.Definition{Redshift: &definition.Redshift{
			URL: "jdbc:postgresql://db:5432/x", Table: "t", Options: "csv", User: "ann", Password: "hidden-password",
			Bucket: &definition.S3{Bucket: "b", BufferMiB: 1, Compression: "UNCOMPRESSED"},
		}}
		encoded, err := d.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if err := b.CreateDelivery(t.Context(), broker.DeliverySpec{Name: "orders", Definition: encoded}); err != nil {
			t.Fatal(err)
		}
		check(t, b.UpdateDelivery(t.Context(), "orders", 1, encoded))
		if err := b.UpdateDelivery(t.Context(), "orders", 2, encoded); err != nil {
			t.Fatal(err)
		}
		source, token := backup.Cluster{Calls: c.client.Backups()}, backup.Token{1}
		p, err := source.Pin(t.Context(), token, 0)
		if err != nil {
			t.Fatal(err)
		}
		rows, _, err := source.Rows(t.Context(), token, p, backup.Segment{}, []byte{})
		if err != nil || !bytes.Contains(rows, []byte("jdbc:postgresql")) || bytes.Contains(rows, []byte("hidden")) {
			t.Fatalf("%v: a backup gets %q", err, rows)
		}
		if err := source.Release(t.Context(), token, p); err != nil {
			t.Fatal(err)
		}
		from := backup.Dir(t.TempDir())
		dir, _ := restored(t, from, c.backup(t, from))
		again, err := start(t, 1, dir).nodes[0].Broker().LookupDelivery("orders")
		if err != nil {
			t.Fatal(err)
		}
		got, err := definition.Decode(again.Definition)
		if err != nil {
			t.Fatal(err)
		}
		if err := got.Whole(); err == nil || !strings.Contains(err.Error(), "Password") {
			t.Errorf("restored: %v", err)
		}
	})
}

// The records of a direct-put delivery stream leave the disk some minutes after their delivery. A backup
// that lacks them is not damaged.
func TestBackupAfterDeliveredRecordsAreRemoved(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		configure, lines := bucketsIn(t)
		original := start(t, 1, "", configure)
		createDelivery(t, original.client, "clicks", "lake")
		putLine(t, original.client, "clicks", "before")
		testenv.Eventually(t, "the first delivery", func() bool { return len(lines()) == 1 })
		time.Sleep(15 * time.Minute)

		place := backup.Dir(t.TempDir())
		manifest := original.backup(t, place)
		original.stop(t)
		_, err := verify(t, place, manifest)
		check(t, err)
		dir, res := restored(t, place, manifest)
		if res.Records != 0 {
			t.Fatalf("the backup still has %d delivered records", res.Records)
		}

		c := start(t, 1, dir, configure).client
		check(t, c.ResumeDelivery(t.Context(), "clicks"))
		putLine(t, c, "clicks", "later")
		testenv.Eventually(t, "the second delivery", func() bool { return len(lines()) > 1 })
		if got := lines(); !slices.Equal(got, []string{"before", "later"}) {
			t.Errorf("delivered %q", got)
		}
	})
}
