//go:build integration

package executor

import (
	"cmp"
	"flag"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/glue"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
)

var benchPartitions = flag.Int("partitions", 100_000, "`number` of partitions in the larger table of BenchmarkFindDay")

// BenchmarkFindDay finds a day in two tables, one with ten times as many days as the other. It reports
// the ratio of the median times, and the time for the larger. "pruning" leaves out the start of DuckDB
// and the reading of files, which would hide the difference.
func BenchmarkFindDay(b *testing.B) {
	for _, c := range []struct {
		name, keys, layouts, condition string
		found                          int
	}{
		{"text", "dt string", "2006-01-02", "dt = '2026-03-14'", 1},
		{"date-range", "dt date", "2006-01-02", "dt BETWEEN '2026-03-14' AND '2026-03-20'", 7},
		{"int-range", "dt int", "20060102", "dt >= 20260314 AND dt < 20260321", 7},
		{"ymd-text", "y string, m string, d string", "2006/01/02", "y = '2026' AND m = '03' AND d = '14'", 1},
		{"ymd-int", "y int, m int, d int", "2006/1/2", "y = 2026 AND m = 3 AND d = 14", 1},
		{"second-key", "region string, dt string", "af/2006-01-02 ap/2006-01-02 eu/2006-01-02 us/2006-01-02", "dt = '2026-03-14'", 4},
	} {
		b.Run(c.name, func(b *testing.B) {
			f := withDuckDB(b)
			f.createDays(b, "small", c.keys, strings.Fields(c.layouts), *benchPartitions/10)
			f.createDays(b, "large", c.keys, strings.Fields(c.layouts), *benchPartitions)
			b.Run("glue", func(b *testing.B) { compareTables(b, f.glueFinder(c.condition), c.found) })
			b.Run("pruning", func(b *testing.B) { compareTables(b, f.pruningFinder(b, c.condition), c.found) })
		})
	}
}

func compareTables(b *testing.B, find func(table string) int, want int) {
	times := map[string][]float64{}
	for b.Loop() {
		for _, table := range []string{"small", "large"} {
			start := time.Now()
			if got := find(table); got != want {
				b.Fatalf("found %d partitions in table %s, want %d", got, table, want)
			}
			times[table] = append(times[table], time.Since(start).Seconds())
		}
	}
	median := func(table string) float64 { return slices.Sorted(slices.Values(times[table]))[len(times[table])/2] }
	b.ReportMetric(median("large")/median("small"), "x-small")
	b.ReportMetric(median("large")*1000, "ms/find")
}

// createDays creates a table with a partition for each time layout and each day around March 2026.
// The days of that month have an object.
func (f *fixture) createDays(b *testing.B, table, keys string, layouts []string, count int) {
	sql := fmt.Sprintf("CREATE EXTERNAL TABLE %s (a int) PARTITIONED BY (%s) STORED AS TEXTFILE LOCATION 's3://lake/%[1]s/'", table, keys)
	_, err := f.Run(b.Context(), f.request(sql), &transcript{})
	f.Must(err)
	t, err := f.cfg.Catalog.Table(b.Context(), testbroker.Home, "default", table, "")
	f.Must(err)
	var batch []catalog.Partition
	for i := range count {
		day := time.Date(2026, time.March, i/len(layouts)-count/len(layouts)/3, 0, 0, 0, 0, time.UTC)
		values := strings.Split(day.Format(layouts[i%len(layouts)]), "/")
		folder := table + "/" + partition.Path(t.PartitionKeys, values) + "/"
		if day.Year() == 2026 && day.Month() == time.March {
			f.put(folder+"object", "1")
		}
		batch = append(batch, catalog.Partition{Values: values, StorageDescriptor: &catalog.StorageDescriptor{Location: "s3://lake/" + folder}})
		if len(batch) == 1000 || i == count-1 {
			failed, err := f.cfg.Catalog.CreatePartitions(b.Context(), testbroker.Home, "default", table, batch)
			f.Must(cmp.Or(err, cmp.Or(failed...)))
			batch = nil
		}
	}
}

func (f *fixture) glueFinder(condition string) func(table string) int {
	api := awsapi.New(awsapi.Config{Services: []awsapi.Service{glue.Service(f.cfg.Catalog)}})
	return func(table string) int {
		body := fmt.Sprintf(`{"DatabaseName": "default", "TableName": %q, "Expression": %q}`, table, condition)
		r, w := httptest.NewRequest("POST", "/", strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/x-amz-json-1.1")
		r.Header.Set("X-Amz-Target", "AWSGlue.GetPartitions")
		r.Header.Set("X-Amz-Date", "20260314T000000Z")
		r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=A/20260314/us-east-1/glue/aws4_request, SignedHeaders=host, Signature=0")
		api.ServeHTTP(w, r)
		return strings.Count(w.Body.String(), `"Values"`)
	}
}

func (f *fixture) pruningFinder(b *testing.B, condition string) func(table string) int {
	session, err := f.cfg.Engine.Open(b.Context())
	f.Must(err)
	b.Cleanup(func() { f.Must(session.Close()) })
	q, err := session.Parse(b.Context(), "SELECT a FROM t WHERE "+condition, nil)
	f.Must(err)
	view := f.cfg.Lake.For("", f.request("").Caller.Authorize)
	b.Cleanup(view.Close)
	return func(table string) int {
		set, err := f.cfg.Catalog.OpenPartitions(b.Context(), testbroker.Home, "default", table)
		f.Must(err)
		relation, err := scan.Open(b.Context(), scan.Request{
			Table: set.Table, Partitions: set, Lake: view, Session: session, Conjuncts: q.Tables[0].Conjuncts, Columns: q.Columns,
		})
		f.Must(err)
		return len(relation.Files)
	}
}
