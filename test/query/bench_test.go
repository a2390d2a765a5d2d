//go:build faults

package query

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func milliseconds(f func()) float64 {
	began := time.Now()
	f()
	return time.Since(began).Seconds() * 1000
}

// childrenCPU returns the CPU time of the finished children of a process, in milliseconds.
func childrenCPU(b *testing.B, pid int) float64 {
	process, err := procfs.NewProc(pid)
	must(b, err)
	stat, err := process.Stat()
	must(b, err)
	return float64(stat.CUTime+stat.CSTime) * 10
}

// BenchmarkAgainstDuckDB times a query from StartQueryExecution to its first page, and the DuckDB
// program on the same files, with the same threads and with known types. "of-target" is the first
// time divided by 1.2 times the second plus 200 ms, so it should not exceed 1. The CPU times are
// those of the DuckDB processes alone, and depend less on what else the machine does.
//
// If RUNNEL_BASELINE names another binary, its node takes turns with this one, and "of-baseline" is the
// median ratio of their times.
func BenchmarkAgainstDuckDB(b *testing.B) {
	program, err := duckdbcli.Find(b.Context(), "")
	must(b, err)
	threads := fmt.Sprint(max(1, runtime.NumCPU()/2))
	n := start(b, "--query-threads", threads)
	dir := filepath.Join(n.buckets, "lake")
	must(b, os.MkdirAll(dir, 0o755))
	alone := func(b *testing.B, sql string) string {
		cmd := exec.Command(program.Path, "-no-init", "-csv", "-c", "SET autoinstall_known_extensions = false; SET threads = "+threads+"; "+sql)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, []string{}, os.Stderr
		out, err := cmd.Output()
		must(b, err)
		return string(out)
	}
	nodes := []node{n}
	if binary := os.Getenv("RUNNEL_BASELINE"); binary != "" {
		flags := []string{"--query-threads", threads, "--delivery-to", n.buckets}
		nodes = append(nodes, node{processes.StartCluster(b, processes.Program{Binary: binary}, 1, flags...)[0], n.buckets})
	}
	define := func(b *testing.B, sql string) {
		for _, n := range nodes {
			n.run(b, sql)
		}
	}
	define(b, "CREATE DATABASE bench")
	created := map[string]bool{}
	const aggregate = "SELECT sensor, count(*) AS n, sum(id) AS total, max(heat) AS top FROM %s GROUP BY 1 ORDER BY 1"
	for _, c := range []struct {
		name, format string
		rows, days   int
		day, sql     string
	}{
		{"tiny", "json", 100, 1, "*", aggregate},
		{"json", "json", 2_000_000, 10, "*", aggregate},
		{"large-json", "json", 20_000_000, 10, "*", aggregate},
		{"large-csv", "csv", 20_000_000, 10, "*", aggregate},
		{"parquet", "parquet", 10_000_000, 10, "*", aggregate},
		{"million-rows-out", "parquet", 10_000_000, 10, "3", "SELECT id, sensor, heat FROM %s"},
		{"1000-json-files", "json", 100_000, 1000, "*", aggregate},
		{"1000-parquet-files", "parquet", 100_000, 1000, "*", aggregate},
		{"one-day-of-1000", "json", 100_000, 1000, "500", aggregate},
	} {
		b.Run(c.name, func(b *testing.B) {
			table := fmt.Sprint(c.format, c.rows)
			storage, reader := "STORED AS PARQUET", "read_parquet('%s/day=%s/*')"
			const columns = "columns = {id: 'BIGINT', sensor: 'VARCHAR', heat: 'DOUBLE'}"
			options := "FORMAT " + c.format
			switch c.format {
			case "csv":
				storage, options = "ROW FORMAT DELIMITED FIELDS TERMINATED BY ','", options+", HEADER false"
				reader = "read_csv('%s/day=%s/*', auto_detect = false, " + columns + ")"
			case "json":
				storage = "ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe'"
				reader = "read_json('%s/day=%s/*', " + columns + ")"
			}
			if !created[table] {
				created[table] = true
				alone(b, fmt.Sprintf("COPY (SELECT range AS id, 'sensor-' || range %% 100 AS sensor, range %% 997 / 4 AS heat, range // %d AS day FROM range(%d)) "+
					"TO '%s' (%s, PARTITION_BY (day))", c.rows/c.days, c.rows, table, options))
				define(b, fmt.Sprintf("CREATE EXTERNAL TABLE bench.%s (id bigint, sensor string, heat double) PARTITIONED BY (day int) %s LOCATION 's3://lake/%[1]s/'", table, storage))
				define(b, "MSCK REPAIR TABLE bench."+table)
			}
			from := "bench." + table
			if c.day != "*" {
				from += " WHERE day = " + c.day
			}
			var ours, theirs, ratios []float64
			ourCPU, theirCPU := childrenCPU(b, n.PID()), childrenCPU(b, os.Getpid())
			for round := range 3 {
				var page response
				var want string
				ours = append(ours, milliseconds(func() { page = n.run(b, fmt.Sprintf(c.sql, from)) }))
				for _, baseline := range nodes[1:] {
					ratios = append(ratios, ours[round]/milliseconds(func() { baseline.run(b, fmt.Sprintf(c.sql, from)) }))
				}
				theirs = append(theirs, milliseconds(func() { want = alone(b, fmt.Sprintf(c.sql, fmt.Sprintf(reader, table, c.day))) }))
				if got := page.csv(); len(page.ResultSet.Rows) <= 100 || !strings.HasPrefix(want, got) {
					b.Fatalf("got %.200q, want %.200q", got, want)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric((childrenCPU(b, n.PID())-ourCPU)/3, "runnel-cpu-ms")
			b.ReportMetric((childrenCPU(b, os.Getpid())-theirCPU)/3, "duckdb-cpu-ms")
			b.ReportMetric(median(ours), "runnel-ms")
			b.ReportMetric(median(theirs), "duckdb-ms")
			b.ReportMetric(median(ours)/(1.2*median(theirs)+200), "of-target")
			if ratios != nil {
				b.ReportMetric(median(ratios), "of-baseline")
			}
		})
	}
}

func (r response) csv() string {
	var out strings.Builder
	for _, row := range r.ResultSet.Rows {
		var values []string
		for _, value := range row.Data {
			values = append(values, value.VarCharValue)
		}
		out.WriteString(strings.Join(values, ",") + "\n")
	}
	return out.String()
}

// BenchmarkPutsBesideQueries compares one writer's put latency on an otherwise idle node with that
// while both query slots are busy: with long queries, or with short ones back to back.
func BenchmarkPutsBesideQueries(b *testing.B) {
	n := start(b)
	c, err := client.New(n.GRPC)
	must(b, err)
	defer c.Close()
	must(b, c.CreateStream(b.Context(), "s", client.StreamSpec{Shards: 1}))
	_, err = c.WaitActive(b.Context(), "s")
	must(b, err)
	n.run(b, "SELECT 1")

	rounds := map[string][]float64{}
	measure := func(name string) {
		var ms []float64
		for began := time.Now(); time.Since(began) < 2*time.Second; time.Sleep(time.Millisecond) {
			ms = append(ms, milliseconds(func() { _, err = c.Put(b.Context(), "s", client.Record{PartitionKey: "k", Data: make([]byte, 1024)}) }))
			must(b, err)
		}
		slices.Sort(ms)
		for _, percentile := range []int{50, 99} {
			unit := fmt.Sprintf("%s-p%d-ms", name, percentile)
			rounds[unit] = append(rounds[unit], ms[len(ms)*percentile/100])
		}
	}
	beside := func(name, sql string, count int, warmUp time.Duration) {
		var queries []map[string]string
		for range count {
			queries = append(queries, n.begin(b, sql))
		}
		time.Sleep(warmUp)
		measure(name)
		for _, query := range slices.Backward(queries) {
			n.athena(b, "StopQueryExecution", query)
		}
		n.await(b, queries[count-1], "CANCELLED") // the load lasted to the end
	}
	for range 3 {
		measure("idle")
		beside("long", endless, 2, time.Second)
		beside("short", "SELECT max(hash(range)) FROM range(30000000)", 90, 0)
	}
	b.ReportMetric(0, "ns/op")
	for unit, values := range rounds {
		b.ReportMetric(median(values), unit)
	}
}
