package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/catalogsvc"
	"github.com/runnel-io/runnel/stream"
)

const convertToClicks = `{"ExtendedS3DestinationConfiguration": {
	"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::lake", "Prefix": "clicks/day=7/",
	"BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 0},
	"DataFormatConversionConfiguration": {
		"SchemaConfiguration": {"DatabaseName": "Web", "TableName": "clicks", "RoleARN": "any"},
		"InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}}, "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}}}}`

// fillCatalog adds pages of partitions to the table web.old in Europe until the account uses so many bytes.
func fillCatalog(t *testing.T, b *broker.Broker, bytes int) {
	t.Helper()
	for {
		used := 0
		for _, d := range b.Cluster().Metadata().Documents("catalog/") {
			used += len(d.Name) + len(d.Value)
		}
		if used >= bytes {
			return
		}
		name := fmt.Sprintf("catalog/partitions/000000000000/eu-west-1/web/old/ID/%d", used)
		value := `{"Format":1}` + strings.Repeat(" ", min(bytes-used, metadata.MaxDocumentBytes/2))
		if err := b.SetDocument(t.Context(), name, 0, []byte(value)); err != nil {
			t.Fatal(err)
		}
	}
}

// firstPageOf returns the name of a table's first page of partitions.
func firstPageOf(t *testing.T, b *broker.Broker, table string) string {
	t.Helper()
	var document struct{ Table struct{ ID string } }
	if err := json.Unmarshal(b.LocalDocument("catalog/table/"+table).Value, &document); err != nil {
		t.Fatal(err)
	}
	return "catalog/partitions/" + table + "/" + strings.ToLower(document.Table.ID) + "/00"
}

func TestCatalogAlarms(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		// Partitions fill the catalog only until an upgraded cluster is finalized.
		outside := newOutside(t)
		n := startTestNodes(t, 1, func(cfg *node.Config) {
			outside.connect(cfg)
			cfg.Broker.Supports = metadata.VersionJournal
		})[0]
		n.Stop()
		n.Restart(func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })
		destination := filepath.Join(t.TempDir(), "destination.json")
		if err := os.WriteFile(destination, []byte(convertToClicks), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, table := range []string{"clicks", "old"} {
			must(t, "n int", words("schema put web."+table+" --partition-keys ^day int^ --location s3://lake/"+table+inEurope)...)
		}
		mustRun(t, "delivery create d --destination "+destination+inEurope)
		fillCatalog(t, n.Broker(), metadata.MaxAccountBytes*79/100)
		awaitAlarms(t)
		fillCatalog(t, n.Broker(), metadata.MaxAccountBytes*81/100)
		awaitAlarm(t, health.CatalogFilling, "81% of its 16 MiB; the partitions of table web.old (000000000000, eu-west-1)")
		fillCatalog(t, n.Broker(), metadata.MaxAccountBytes-64<<10)
		awaitAlarm(t, health.CatalogFull, "account 000000000000 is full")
		if o := call(t, "n int", words("schema put web.more")...); o.code == cli.ExitOK || !strings.Contains(o.err, "the catalog is full") {
			t.Errorf("a new table in a full catalog: %+v", o)
		}

		mustRun(t, "delivery put d"+inEurope)
		const problem = "s3://lake/clicks/day=7/"
		if alarm := awaitAlarms(t, health.CatalogFull, health.PartitionsMissing)[1]; !strings.Contains(alarm.Seen, problem) {
			t.Errorf("the alarm %q lacks the partition", alarm.Seen)
		}
		if out := must(t, "", words("delivery status d"+inEurope)...); !strings.Contains(out, problem) || !strings.Contains(out, "1 record in 1 object") {
			t.Errorf("the status of the delivery stream:\n%s", out)
		}

		// Finalizing makes room, but an unreadable page keeps the table from moving to rows.
		page := firstPageOf(t, n.Broker(), "000000000000/eu-west-1/web/clicks")
		if err := errors.Join(n.Broker().SetDocument(t.Context(), page, 0, []byte("{")), n.Client(t).Finalize(t.Context(), metadata.VersionRepair)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second) // the backlog is stored in its next round
		awaitAlarms(t, health.PartitionsMissing)

		// No further record arrives, so only the stored backlog knows the partition.
		n.Stop()
		n.Restart()
		awaitAlarms(t, health.PartitionsMissing)
		if err := n.Broker().SetDocument(t.Context(), page, 1, nil); err != nil {
			t.Fatal(err)
		}
		awaitAlarms(t)
		tables := catalogsvc.New(&service.Env{Broker: n.Broker(), KV: n.KV()}).Catalog
		found, _, err := tables.Partitions(t.Context(), stream.Realm{Account: "000000000000", Region: "eu-west-1"}, "web", "clicks")
		if err != nil || len(found) != 1 || found[0].StorageDescriptor.Location != problem {
			t.Errorf("the partition is not registered: %+v, %v", found, err)
		}
		if out := must(t, "", words("delivery status d"+inEurope)...); strings.Contains(out, problem) {
			t.Errorf("the status after the remedy:\n%s", out)
		}
	})
}
