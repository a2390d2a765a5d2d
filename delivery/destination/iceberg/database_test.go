package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// at is the PostgreSQL of these tests, "" if this machine has none.
var at string

func TestMain(m *testing.M) {
	if !testenv.Integration {
		os.Exit(m.Run())
	}
	var stop func()
	var err error
	if at, stop, err = deliverytest.Postgres(); err != nil {
		fmt.Fprintln(os.Stderr, "PostgreSQL does not start:", err)
		os.Exit(1)
	}
	code := m.Run()
	stop()
	os.Exit(code)
}

// kept is a catalog in PostgreSQL, behind a line that can fail, with the files of a fake.
type kept struct {
	*fake
	deliverytest.Line
}

func (k *kept) Set(m deliverytest.Mood) { k.Line.Set(m) }

func serverBy(dial postgres.Dial) *postgres.Server {
	return &postgres.Server{
		At: definition.Database{Address: at, Name: "postgres", TLS: "disable"}, Dial: dial,
		Login: func() (string, string, error) { return deliverytest.PostgresUser, deliverytest.PostgresPassword, nil },
	}
}

func ask(t *testing.T, statement string, values ...string) [][][]byte {
	t.Helper()
	said, err := (&database{server: serverBy((&net.Dialer{}).DialContext)}).ask(t.Context(), statement, values...)
	if err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
	return said.Rows
}

// newKept makes the catalog as the JDBC catalog of Iceberg does, with the table db.t.
func newKept(t *testing.T) (*kept, *Catalog) {
	t.Helper()
	testenv.IntegrationOnly(t)
	if at == "" {
		testenv.Missing(t, "PostgreSQL", "apt-get install postgresql")
	}
	f, _ := newFake(t)
	k := &kept{f, deliverytest.Line{Loses: "UPDATE"}}
	ask(t, "DROP TABLE IF EXISTS iceberg_tables")
	ask(t, `CREATE TABLE iceberg_tables (catalog_name VARCHAR(255) NOT NULL, table_namespace VARCHAR(255) NOT NULL, table_name VARCHAR(255) NOT NULL,
		metadata_location VARCHAR(1000), previous_metadata_location VARCHAR(1000), PRIMARY KEY (catalog_name, table_namespace, table_name))`)
	k.add(t, "main", `{"format-version":2,"table-uuid":"`+testUUID+`","location":"s3://lake/t","current-schema-id":0,"default-spec-id":0,"partition-specs":[{"spec-id":0,"fields":[]}],
		"schemas":[{"type":"struct","schema-id":0,"fields":[`+columns+`]}],"properties":{"write.metadata.previous-versions-max":"2"},
		"refs":{"old":{"snapshot-id":9007199254740993,"type":"tag"}},"unknown":{"n":9007199254740993}}`)
	return k, &Catalog{SQL: serverBy(k.Dial), Locate: func(url string) (Store, string, error) { return f, url, nil }}
}

func (k *kept) add(t *testing.T, catalog, metadata string) {
	t.Helper()
	file := "s3://lake/" + catalog + "/metadata/00000-" + testUUID + ".metadata.json"
	k.files[file] = []byte(metadata)
	ask(t, "INSERT INTO iceberg_tables VALUES ($1, 'db', 't', $2)", catalog, file)
}

// current is the metadata that the catalog names.
func (k *kept) current(t *testing.T) (file string, text []byte) {
	t.Helper()
	file = string(ask(t, "SELECT metadata_location FROM iceberg_tables WHERE catalog_name = 'main'")[0][0])
	return file, k.files[file]
}

func (k *kept) Arrived(t *testing.T) []string {
	t.Helper()
	m := &metadata{}
	if _, text := k.current(t); json.Unmarshal(text, m) != nil {
		t.Fatalf("the metadata is %s", text)
	}
	k.tables["db t"] = m
	return k.rows(t, "db t")
}

func TestDestinationByDatabase(t *testing.T) {
	deliverytest.Destination(t, deliverytest.Traits{Once: true, Poison: `{"n":"many"}`}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
		k, c := newKept(t)
		return toTable(c), k
	})
}

// What others have in the metadata stays.
func TestMetadataIsKept(t *testing.T) {
	k, c := newKept(t)
	for i := range 4 {
		if failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch(deliverytest.Records(i, 1))); err != nil || len(failed) > 0 {
			t.Fatal(err, failed)
		}
	}
	file, text := k.current(t)
	var said struct {
		Refs map[string]struct {
			ID   int64 `json:"snapshot-id"`
			Type string
		}
		Unknown   struct{ N int64 }
		Current   int64      `json:"current-snapshot-id"`
		Snapshots []snapshot `json:"snapshots"`
		Log       []struct {
			ID int64 `json:"snapshot-id"`
		} `json:"snapshot-log"`
		Files []struct {
			File string `json:"metadata-file"`
		} `json:"metadata-log"`
	}
	if err := json.Unmarshal(text, &said); err != nil {
		t.Fatal(err)
	}
	const large = 1<<53 + 1
	if said.Refs["old"].ID != large || said.Refs["old"].Type != "tag" || said.Unknown.N != large || said.Refs["main"].ID != said.Current || said.Refs["main"].Type != "branch" {
		t.Errorf("the metadata is %s", text)
	}
	if len(said.Snapshots) != 4 || len(said.Log) != 4 || said.Log[3].ID != said.Current || said.Snapshots[3].ID != said.Current {
		t.Errorf("the snapshots are %+v, %+v", said.Snapshots, said.Log)
	}
	if !strings.HasPrefix(path.Base(file), "00004-") || len(said.Files) != 2 || !strings.Contains(said.Files[1].File, "/00003-") {
		t.Errorf("%s comes after %+v", file, said.Files)
	}
}

// Whoever commits second goes behind the first.
func TestConflictInDatabase(t *testing.T) {
	k, c := newKept(t)
	d := toTable(c)
	at := destination.Table{Database: "db", Name: "t"}
	old, err := d.catalog.load(t.Context(), at)
	if err != nil {
		t.Fatal(err)
	}
	texts := deliverytest.Records(0, 3)
	if _, err := d.Deliver(t.Context(), deliverytest.Batch(texts)); err != nil {
		t.Fatal(err)
	}
	if err := d.catalog.commit(t.Context(), at, old, &snapshot{ID: 7, ManifestList: "x"}); !errors.Is(err, errConflict) || !refused(err) {
		t.Errorf("a commit behind an old snapshot: %v", err)
	}
	if got := k.Arrived(t); !slices.Equal(got, texts) {
		t.Errorf("the table has %q", got)
	}
}

func TestSeveralCatalogs(t *testing.T) {
	k, c := newKept(t)
	k.add(t, "other", `{}`)
	batch := deliverytest.Batch(deliverytest.Records(0, 1))
	if failed, err := toTable(c).Deliver(context.Background(), batch); err != nil || len(failed) > 0 {
		t.Errorf("the catalog that is named: %v, %+v", err, failed)
	}
	for warehouse, want := range map[string]string{"": "several catalogs", "other": "UUID is missing", "none": "table does not exist"} {
		d := New(&definition.Iceberg{Warehouse: warehouse, Tables: []definition.IcebergTable{{Database: "db", Name: "t"}}}, "arn", c)
		failed, err := d.Deliver(t.Context(), batch)
		if err != nil || len(failed) != 1 || !failed[0].Again || !strings.Contains(failed[0].Message, want) {
			t.Errorf("catalog %q: %v, %+v", warehouse, err, failed)
		}
	}
}
