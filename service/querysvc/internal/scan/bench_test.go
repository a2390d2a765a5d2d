//go:build integration

package scan

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// BenchmarkReaders compares each way of reading a table with DuckDB's own reader, which is given the
// types and the exact keys. Both run in the same process, so the ratio leaves out its start.
func BenchmarkReaders(b *testing.B) {
	const (
		rows  = "SELECT range AS id, 'sensor-' || range % 100 AS Sensor, range % 997 * 0.25::DOUBLE AS heat, epoch_ms(1772600767000 + range * 123) AS ts FROM range(1000000)"
		types = "columns = {id: 'BIGINT', Sensor: 'VARCHAR', heat: 'DOUBLE', ts: 'TIMESTAMP'}"
		query = "SELECT sensor, sum(id), avg(heat), max(ts) FROM %s GROUP BY 1 ORDER BY 1"
	)
	for _, c := range []struct {
		name, serde, options, direct string
	}{
		{"json", "json", "FORMAT json", "read_json(%s, " + types + ")"},
		{"lenient", "json", "FORMAT json", "read_json(%s, " + types + ")"},
		{"crawled-json", "json", "FORMAT json", "read_json(%s, " + types + ")"},
		{"crawled-csv", "csv", "FORMAT csv, HEADER false", "read_csv(%s, " + types + ")"},
		{"csv", "csv", "FORMAT csv, HEADER false", "read_csv(%s, " + types + ")"},
		{"parquet", "parquet", "FORMAT parquet", "read_parquet(%s)"},
	} {
		b.Run(c.name, func(b *testing.B) {
			f := newFixture(b, duckdb.Config{})
			f.define("t", c.serde, "id bigint\nsensor string\nheat double\nts timestamp")
			if strings.HasPrefix(c.name, "crawled") {
				f.alter("UPDATED_BY_CRAWLER = c")
			}
			written, _, err := f.Session.Copy(b.Context(), duckdb.Relation{SQL: rows}, c.options)
			must(b, err)
			f.put(b, "object", nil)
			path := f.dir + "/t/object"
			must(b, os.Rename(written, path))
			direct := duckdb.Relation{SQL: fmt.Sprintf(query, fmt.Sprintf(c.direct, duckdb.Literal(path))), Files: []string{path}}
			var ratios []float64
			for b.Loop() {
				start := time.Now()
				_, err := f.query(b, fmt.Sprintf(query, "t"), c.name == "lenient")
				must(b, err)
				middle := time.Now()
				err = f.Session.EachRow(b.Context(), direct, func([]*string) error { return nil })
				must(b, err)
				ratios = append(ratios, middle.Sub(start).Seconds()/time.Since(middle).Seconds())
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "x-DuckDB")
		})
	}
}
