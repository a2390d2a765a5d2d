//go:build faults

package delivery

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// manifests is where the delivery stream "warehouse" puts them.
const manifests = "plain/warehouse/manifests/"

// warehouse is a PostgreSQL behind a jdbc:redshift:// URL.
type warehouse struct {
	address string
	conn    *pgconn.PgConn
}

func newWarehouse(t *testing.T) *warehouse {
	address, stop, err := deliverytest.Postgres()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	if address == "" {
		testenv.Missing(t, "PostgreSQL", "apt-get install postgresql")
	}
	u := url.URL{Scheme: "postgres", User: url.UserPassword(deliverytest.PostgresUser, deliverytest.PostgresPassword), Host: address, Path: "/postgres"}
	conn, err := pgconn.Connect(t.Context(), u.String())
	if err == nil { // the table has no key, which would hide duplicates
		err = conn.Exec(t.Context(), "CREATE TABLE loaded (id text)").Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return &warehouse{address, conn}
}

func (w *warehouse) configuration() string {
	return fmt.Sprintf(`{"RedshiftDestinationConfiguration": {
  "RoleARN": "arn:aws:iam::000000000000:role/any", "ClusterJDBCURL": "jdbc:redshift://%s/postgres", "Username": %q, "Password": %q,
  "CopyCommand": {"DataTableName": "loaded", "CopyOptions": "JSON 'auto' GZIP"},
  "S3Configuration": {
    "RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::plain", "Prefix": "warehouse/", "CompressionFormat": "GZIP",
    "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}
  }
}}`, w.address, deliverytest.PostgresUser, deliverytest.PostgresPassword)
}

// missing describes an accepted record that lacks its row or its manifest. It fails the test if a
// record has two rows.
func (w *warehouse) missing(t *testing.T, accepted map[string]bool, o *objects) string {
	results, err := w.conn.Exec(t.Context(), "SELECT id FROM loaded").ReadAll()
	if err != nil || len(accepted) == 0 {
		t.Fatalf("%d records were accepted for the warehouse: %v", len(accepted), err)
	}
	loaded := map[string]bool{}
	for _, row := range results[0].Rows {
		if loaded[string(row[0])] {
			t.Fatalf("record %s was loaded twice", row[0])
		}
		loaded[string(row[0])] = true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for id := range accepted {
		if !loaded[id] {
			return "the row of " + id
		}
		for name := range o.places[id] {
			if !o.listed[name] {
				return "the manifest of " + name
			}
		}
	}
	return ""
}

func (o *objects) readManifest(content []byte) error {
	var manifest struct{ Entries []struct{ URL string } }
	err := json.Unmarshal(content, &manifest)
	for _, e := range manifest.Entries {
		o.listed[strings.TrimPrefix(e.URL, "s3://")] = true
	}
	return err
}
