//go:build integration

package scan

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/service/internal/icebergtable"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// documents is a catalog.Store in memory.
type documents struct {
	catalog.Store
	mu  sync.Mutex
	all map[string]catalog.Document
}

func (d *documents) Document(_ context.Context, name string) (catalog.Document, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.all[name], nil
}

func (d *documents) SetDocument(_ context.Context, name string, version uint32, value []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all[name].Version != version {
		return stream.Errorf(stream.CodeFenced, "another version")
	}
	d.all[name] = catalog.Document{Name: name, Version: version + 1, Value: value}
	return nil
}

type icebergFixture struct {
	*fixture
	catalog *catalog.Catalog
	buckets *lake.Lake
}

func newIceberg(t *testing.T, columns string, partitionedBy ...string) (f icebergFixture) {
	f.fixture = newFixture(t, duckdb.Config{})
	f.catalog = catalog.New(catalog.Config{Store: &documents{all: map[string]catalog.Document{}}, Now: time.Now, NewID: func() string { return "id" }})
	var err error
	f.buckets, err = lake.InDirectory(filepath.Dir(f.dir))
	must(t, err)
	f.define("t", "", columns)
	must(t, f.catalog.CreateDatabase(t.Context(), stream.Realm{}, catalog.DatabaseInput{Name: "db"}))
	must(t, icebergtable.Create(t.Context(), f.Lake, &f.Table.TableInput, partitionedBy, func() error {
		return f.catalog.CreateTable(t.Context(), stream.Realm{}, "db", f.Table.TableInput)
	}))
	return f
}

// deliver commits each record with a writer of its own, all at once.
func (f icebergFixture) deliver(t *testing.T, records ...string) {
	c := icebergtable.ForDelivery(f.catalog, f.buckets, stream.Realm{}, func(_, _ string) error { return nil })
	var writers sync.WaitGroup
	for _, record := range records {
		batch := deliverytest.Batch([]string{record})
		writers.Go(func() {
			to := iceberg.New(&definition.Iceberg{Tables: []definition.IcebergTable{{Database: "db", Name: "t"}}}, record, c)
			if failed, err := to.Deliver(t.Context(), batch); err != nil || len(failed) > 0 {
				t.Error(failed, err)
			}
		})
	}
	writers.Wait()
	var err error
	f.Table, err = f.catalog.Table(t.Context(), stream.Realm{}, "db", "t", "")
	must(t, err)
}

// edit replaces text in the current metadata file.
func (f icebergFixture) edit(t *testing.T, pairs ...string) {
	key := strings.TrimPrefix(f.Table.Parameters[catalog.MetadataLocation], "s3://lake/t/")
	text, err := os.ReadFile(filepath.Join(f.dir, "t", key))
	must(t, err)
	f.put(t, key, []byte(strings.NewReplacer(pairs...).Replace(string(text))))
}

func TestIcebergFilesArePrunedByBounds(t *testing.T) {
	f := newIceberg(t, "n int\ns string\nts timestamp", "day(ts)", "bucket(4, n)")
	f.putParquet(t, "data/uncommitted.parquet", "SELECT 1000 AS n")
	f.expect(t, "SELECT count(*) FROM t", "0")
	f.deliver(t, `{"n":1,"s":"9","ts":"2026-03-01 23:59:59"}`, `{"n":2,"s":"10","ts":"2026-03-02 00:00:01"}`, `{"n":4,"s":"00000000000000000011","ts":"2026-03-03 12:00:00"}`)
	for condition, want := range map[string]string{
		"true": "7 in 3", "n IN (2, 9)": "2 in 2", "n < 2": "1 in 1", "s = '00000000000000000011'": "4 in 1", "s = 11": "4 in 3",
		"ts > TIMESTAMP '2026-03-02 00:00:00'": "6 in 2", "CAST(ts AS DATE) = DATE '2026-03-01'": "1 in 1",
	} {
		sum, err := f.query(t, "SELECT sum(n) FROM t WHERE "+condition, false)
		const metadataFiles, checksPerFile = 5, 2
		if got := fmt.Sprint(sum, " in ", (f.opened.Load()-metadataFiles)/checksPerFile); got != want {
			t.Errorf("%s: got %s (%v), want %s", condition, got, err, want)
		}
	}
	for _, suffix := range []string{".json", "-m0.avro", ".parquet"} {
		f.Lake = f.buckets.For("", func(_, resource string) error {
			if strings.HasSuffix(resource, suffix) {
				return stream.Errorf(stream.CodeAccessDenied, "denied")
			}
			return nil
		})
		f.expectError(t, "SELECT n FROM t", "denied")
		f.Lake.Close()
	}
}

func TestIcebergColumnsMatchByID(t *testing.T) {
	f := newIceberg(t, "a int\nb int\nc string\nm map<string,array<struct<a:int,b:int>>>")
	f.deliver(t, `{"a":1,"b":2,"c":"old","m":{"k":[{"a":3,"b":4},null]}}`)
	f.edit(t, `"a"`, `"b"`, `"b"`, `"a"`, `"int"`, `"long"`, `"id":3,`, `"id":30,`) // c is dropped and added again
	f.deliver(t, `{"a":5000000000,"c":"new","m":{"k":[{"a":6}]}}`)
	f.edit(t, `"table-uuid"`, strings.Repeat(" ", 1<<20)+`"table-uuid"`) // readers of large files take turns
	f.expect(t, "SELECT a, b, c, m FROM t ORDER BY a", "2|1|NULL|{k=[{'b': 3, 'a': 4}, NULL]}\n5000000000|NULL|new|{k=[{'b': NULL, 'a': 6}]}")
	f.expect(t, "SELECT count(c), count(*) FROM t", "1|2")

	plain := f.Table.TableInput
	plain.Parameters = nil
	if err := f.catalog.UpdateTable(t.Context(), stream.Realm{}, "db", plain, catalog.Update{}); !strings.Contains(fmt.Sprint(err), "would lose its rows") {
		t.Errorf("an update to a plain table: %v", err)
	}
	files, err := filepath.Glob(f.dir + "/t/data/*")
	must(t, err)
	f.putParquet(t, "data/"+filepath.Base(files[0]), "SELECT 1 AS a")
	f.expectError(t, "SELECT a FROM t", "no Iceberg field IDs")
	f.edit(t, `"format-version":2`, `"format-version":3`)
	f.expectError(t, "SELECT a FROM t", "not supported; run the query in a workgroup whose engine is Trino")
}

func TestIcebergDeleteFiles(t *testing.T) {
	f := newIceberg(t, "n int")
	for n := range 3 {
		f.deliver(t, fmt.Sprintf(`{"n":%d}`, n))
	}
	paths, err := f.query(t, `SELECT "$path" FROM t ORDER BY n`, false)
	must(t, err)
	// The second file becomes a delete file. It names the other two, but applies only to the earlier one.
	urls := strings.Fields(paths)
	name := filepath.Base(urls[1])
	f.putParquet(t, "data/"+name, fmt.Sprintf("SELECT unnest(['%s', '%s']) AS file_path, CAST(0 AS BIGINT) AS pos", urls[0], urls[2]))
	batch, _, _ := strings.Cut(name, "-")
	manifests, err := filepath.Glob(f.dir + "/t/metadata/" + batch + "-*-m0.avro")
	must(t, err)
	manifest, err := os.ReadFile(manifests[0])
	must(t, err)
	setContent := func(content byte) {
		manifest[strings.Index(string(manifest), urls[1])-3] = content << 1 // it precedes the two bytes of the URL's length
		must(t, os.WriteFile(manifests[0], manifest, 0o600))
	}
	setContent(1)
	f.expect(t, "SELECT n FROM t", "2")
	f.expect(t, "SELECT count(*) FROM t", "1")
	setContent(2)
	f.expectError(t, "SELECT n FROM t", "equality deletes")
}
