package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// TestRowsOfATable has records that are put become files of a table's rows, in partitions that
// the catalogue then knows.
func TestRowsOfATable(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	all, err := directory.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer all.Close()
	http11, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Auth, cfg.HTTP = auth.Off, http11
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
	})
	c := n.Client(t)
	if _, err := c.PutSchema(ctx, client.Schema{
		Database: "web", Table: "clicks", Columns: []client.Column{{Name: "id", Type: "bigint"}, {Name: "page", Type: "string"}},
		PartitionKeys: []client.Column{{Name: "year", Type: "int"}}, Location: "s3://lake/clicks/",
	}); err != nil {
		t.Fatal(err)
	}
	if err := c.CreateDeliveryTo(ctx, "clicks", "", `{"ExtendedS3DestinationConfiguration": {
		"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::lake", "Prefix": "clicks/year=!{timestamp:yyyy}/",
		"ErrorOutputPrefix": "failed/!{firehose:error-output-type}/", "BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 0},
		"DataFormatConversionConfiguration": {"SchemaConfiguration": {"DatabaseName": "web", "TableName": "clicks"},
			"OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}}}}`); err != nil {
		t.Fatal(err)
	}
	var rows, failed string
	testenv.Eventually(t, "rows and errors are delivered", func() bool {
		_, _ = c.PutDelivery(ctx, "clicks", [][]byte{[]byte(`{"id":7,"page":"home"}`), []byte("no JSON")}) // it is CREATING at first
		err := filepath.WalkDir(filepath.Join(dir, "lake"), func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || !d.Type().IsRegular():
				return nil // there is no directory before the first object
			case strings.HasSuffix(path, ".parquet"):
				found, err := parquet.ReadFile[any](path)
				rows = fmt.Sprint(found)
				return err
			}
			b, err := os.ReadFile(path)
			failed = path + string(b)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return rows != "" && failed != ""
	})
	if !strings.HasPrefix(rows, "[map[id:7 page:home]") || !strings.Contains(failed, "format-conversion-failed/") {
		t.Errorf("rows %s, errors %s", rows, failed)
	}
	// Delivery registers a partition only after its first object is stored.
	want := fmt.Sprintf(`"Location":"s3://lake/clicks/year=%d/"`, time.Now().UTC().Year())
	testenv.EventuallyNoError(t, "the partitions include "+want, func() error {
		if partitions := clickPartitions(t, http11.Addr().String()); !strings.Contains(partitions, want) {
			return errors.New(partitions)
		}
		return nil
	})
}

func clickPartitions(t *testing.T, address string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+address, strings.NewReader(`{"DatabaseName": "web", "TableName": "clicks"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", "AWSGlue.GetPartitions")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GetPartitions returned %d %s, %v", response.StatusCode, body, err)
	}
	return string(body)
}
