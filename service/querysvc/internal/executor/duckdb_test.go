//go:build integration

package executor

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
)

func withDuckDB(t testing.TB) *fixture {
	f := newFixture(t, "")
	if _, err := f.cfg.Engine.Program(t.Context()); errors.Is(err, duckdbcli.ErrNotInstalled) {
		testenv.Missing(t, "duckdb", "runnel install duckdb")
	}
	return f
}

// expect checks that the output of a statement contains want, and no error unless want has one.
func (f *fixture) expect(t *testing.T, req Request, want string) {
	t.Helper()
	if got, _ := f.print(t.Context(), req); !strings.Contains(got, want) || strings.Contains(got, "error:") != strings.Contains(want, "error:") {
		t.Errorf("%s\ngot:\n%.2000s\nwant:\n%s", req.SQL, got, want)
	}
}

func TestStatements(t *testing.T) {
	datadriven.Walk(t, "testdata/duckdb", func(t *testing.T, path string) { datadriven.RunTest(t, path, withDuckDB(t).command) })
}

func TestTablesReadBackWhatWasWritten(t *testing.T) {
	const (
		scalars = `true b, 1::TINYINT t, 9223372036854775807 i, 0.1::FLOAT f, 1e-300 d, 2 ** 81 p, 12345678901234567890.12 n, DATE '2026-02-03' AS "day",
			TIMESTAMP '2026-02-03 04:05:06.789' ts, '\x00\xFF'::BLOB bin, ' é,"\''' "a ""b", '' blank, NULL::INT absent, 'nan'::DOUBLE nan`
		lines  = `, 'a' || chr(10) || 'b' AS lines`
		nested = `, [1, NULL] l, MAP {'Key': [1.5]} m, {'x y': {'hugeint': DATE '2026-01-01'}} s, NULL::VARCHAR z`
	)
	f := withDuckDB(t)
	for i, c := range []struct{ extension, clauses, columns string }{
		{".parquet", "WITH (write_compression = 'ZSTD', compression_level = 9)", lines + nested},
		{".json.zst", "WITH (format = 'JSON', compression = 'ZSTD')", lines + nested},
		{".csv.gz", "WITH (format = 'CSV', header = true)", lines},
		{".csv.gz", "WITH (format = 'TEXTFILE')", ", NULL::VARCHAR z"},
		{".csv.gz", `ROW FORMAT DELIMITED FIELDS TERMINATED BY ',' ESCAPED BY '\\'`, ", NULL::VARCHAR z"},
		{".csv.gz", "ROW FORMAT SERDE '" + ddl.CSVSerDe + "'", lines},
	} {
		query := "SELECT " + scalars + c.columns
		create := f.request(fmt.Sprintf("CREATE TABLE t%d %s AS %s", i, c.clauses, query))
		create.OutputLocation = "s3://lake/"
		f.expect(t, create, c.extension+"\n")
		if got, _ := f.print(t.Context(), f.request(fmt.Sprintf("SELECT * FROM t%d UNION ALL %s", i, query))); strings.Count(got, "\n") != 3 || strings.Split(got, "\n")[1] != strings.Split(got, "\n")[2] {
			t.Errorf("%s:\n%s", c.clauses, got)
		}
	}
}

func TestStoppedWriteLeavesNothing(t *testing.T) {
	f := withDuckDB(t)
	// Each action is authorized once more when the objects are in the bucket.
	for _, stopAt := range []string{"glue:CreateTable", "glue:BatchCreatePartition"} {
		ctx, cancel := context.WithCancel(t.Context())
		req := f.request("CREATE TABLE t PARTITIONED BY (p) AS SELECT i, i AS p FROM range(3) r(i)")
		req.OutputLocation, req.Caller.Authorize = "s3://lake/", func(action, _ string) error {
			if action == stopAt && f.list("tables/") != "" {
				cancel()
				return ctx.Err()
			}
			return nil
		}
		if _, err := f.Run(ctx, req, &transcript{}); !errors.Is(err, context.Canceled) || f.list("") != "" {
			t.Errorf("%s: error %v, objects:\n%s", stopAt, err, f.list(""))
		}
		cancel()
		f.expect(t, f.request("DESCRIBE t"), "error: table default.t does not exist")
	}
}

func TestViewsWrittenThroughGlue(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.request("CREATE DATABASE default"), "")
	for name, text := range map[string]string{
		"trino": "/* Presto View: " + base64.StdEncoding.EncodeToString([]byte(`{"originalSql":"SELECT 7 n","schema":"default"}`)) + " */",
		"file":  "SELECT * FROM read_text('" + f.bucket + "/private')",
		"loop":  "FROM loop",
		"wide":  "FROM trino" + strings.Repeat(" UNION ALL FROM trino", 63),
	} {
		f.Must(f.cfg.Catalog.CreateTable(t.Context(), testbroker.Home, "default", catalog.TableInput{Name: name, TableType: ddl.View, ViewOriginalText: text}))
	}
	f.put("private", "secret")
	f.expect(t, f.request("FROM trino"), "n:integer\n7\n")
	f.expect(t, f.request("FROM file"), "error: in view default.file")
	f.expect(t, f.request("FROM loop"), "error: view default.loop refers to itself")
	f.expect(t, f.request("FROM wide a, wide b, wide c, wide d"), "error: the query and its views refer to tables more than 256 times")
}

func TestLargeResultKeepsItsOrder(t *testing.T) {
	f := withDuckDB(t)
	var want strings.Builder
	for i := range 50_000 { // more than heldSink holds
		fmt.Fprintln(&want, i)
	}
	if got, _ := f.print(t.Context(), f.request("FROM range(50000) r(i) ORDER BY i")); got != "i:bigint\n"+want.String() {
		t.Errorf("got %.200s", got)
	}
}

func TestStreamAsTable(t *testing.T) {
	f := withDuckDB(t)
	f.Create("Web-logs", 3)
	over := func(from, to time.Time, sql string) Request {
		req := f.request(sql)
		req.Stream = &Range{Name: "Web-logs", From: from, To: to}
		return req
	}
	all := func(sql string) Request { return over(time.Time{}, time.Time{}, sql) }
	f.expect(t, all(`SELECT count(*) FROM "web-logs"`), "\n0\n")
	put := func(data string) {
		results, err := f.Broker.Put(t.Context(), "Web-logs", []broker.PutRecord{{PartitionKey: "k", Data: []byte(data)}})
		f.Must(err)
		if results[0].Err != nil {
			t.Fatal(results[0].Err)
		}
	}
	put(`{"N": 1, "User": {"Name": "a\ud800"}, "v": 1, "$shard_id": "forged"}`)
	arrived, _ := f.print(t.Context(), all(`SELECT "$arrival_time" AS t FROM "web-logs"`))
	first, err := time.Parse("t:timestamp\n2006-01-02 15:04:05.000\n", arrived)
	f.Must(err)
	f.Put("Web-logs", "{\n\"n\": 9, \"n\": 2.5, \"v\": [true]}", `{"n":3,"r":1}{"n":4} rest`)
	put(string(packing.Join([]client.Record{{PartitionKey: "x", Data: packing.Compress([]byte(`{"n":5}` + strings.Repeat(" ", 999)))}, {PartitionKey: "y", Data: []byte("\xff")}})))

	f.expect(t, all(`SELECT n, w.user.name, v, r, COLUMNS('data') FROM "web-logs" w ORDER BY ALL`),
		"1.0|a\uFFFD|1|NULL|NULL\n2.5|NULL|[true]|NULL|NULL\n3.0|NULL|NULL|1|NULL\n4.0|NULL|NULL|NULL|NULL\n5.0|NULL|NULL|NULL|NULL\nNULL|NULL|NULL|NULL|rest\nNULL|NULL|NULL|NULL|\uFFFD\n")
	f.expect(t, over(first, first.Add(time.Millisecond), `SELECT epoch_ms("$arrival_time"), "$partition_key", length("$sequence_number"), "$shard_id" FROM "Web-logs" WHERE n = 1`),
		fmt.Sprintf("\n%d|k|56|shardId-", first.UnixMilli()))
	f.expect(t, over(time.Time{}, first, `SELECT count(*), sum(n) FROM "web-logs" WHERE n = 1`), "\n0|NULL\n")
	f.expect(t, over(first.Add(time.Millisecond), time.Time{}, `SELECT count(*) FROM "web-logs" WHERE n = 1`), "\n0\n")
	f.expect(t, over(first.Add(time.Hour), first, `FROM "web-logs"`), "error: the time range ends before it begins")
	f.expect(t, all(`CREATE TABLE saved WITH (location = 's3://lake/saved') AS SELECT a.n FROM "web-logs" a JOIN "web-logs" b USING (n)`), "5 rows in")
	put(`{"n":6,"N":7}`) // from here on, the first record's N is not n either
	f.expect(t, all(`SELECT sum(n), sum(n_2) FROM "web-logs"`), "\n20.5|8\n")
	f.expect(t, all(`SELECT "N" FROM "web-logs"`), `error: stream Web-logs: the key "N" is column n_2`)
	put(`{"version":"beta","o":{"v":"x"}}{"version":1.10,"o":{"v":2.0e1}}`)
	f.expect(t, all(`SELECT version, o.v FROM "web-logs" WHERE version < 'a'`), "\n1.10|2.0e1\n")
	elsewhere := all(`FROM "web-logs"`)
	elsewhere.Caller.Account = "222222222222"
	f.expect(t, elsewhere, "error: stream 222222222222/us-east-1/Web-logs not found")
}

func TestExplainNamesTheDialects(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.request("CREATE VIEW v AS SELECT list_value(1) AS l"), "")
	f.expect(t, f.request("EXPLAIN SELECT * FROM v"),
		"Dialect: Athena\nDialect of view default.v: DuckDB, because the text is not valid in Athena (line 1:8: the function list_value does not exist)\n")
}

func TestFieldsFromGlueAreInLowerCase(t *testing.T) {
	f := withDuckDB(t)
	f.put("t/a", `{"r":{"userId":1}}`)
	f.expect(t, f.request("CREATE TABLE t (r int) WITH (format = 'JSON', location = 's3://lake/t/')"), "")
	table, err := f.cfg.Catalog.Table(t.Context(), testbroker.Home, "default", "t", catalog.Latest)
	f.Must(err)
	table.StorageDescriptor.Columns[0].Type = "struct<userId:int>"
	f.Must(f.cfg.Catalog.UpdateTable(t.Context(), testbroker.Home, "default", table.TableInput, catalog.Update{}))
	f.expect(t, f.request("SELECT r.userId, CAST(r AS json) FROM t"), `1|{"userid":1}`)
}

func TestPowersOfTwoInDuckDBsDialect(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.request(`SELECT x, (x, 'a,b'), {'a''"\n': [1.5]::DOUBLE[1], 'b': [1]::INT[1]}, MAP {x: [-x, NULL]} FROM (SELECT 2 ** 81 AS x)`),
		`2.4178516392292583E24|(2.4178516392292583e+24, 'a,b')|{'a\'"\\n': [1.5], 'b': [1]}|{2.4178516392292583e+24=[-2.4178516392292583e+24, NULL]}`)
	f.expect(t, f.request("SELECT {'a;\n.b': 1e0}"), `{'a;\n.b': 1.0}`)
}

// Release 7b90a02 read 1.0 as a decimal, and recorded that type for the columns of views.
func TestViewIgnoresItsRecordedTypes(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.request("CREATE DATABASE default"), "")
	f.Must(f.cfg.Catalog.CreateTable(t.Context(), testbroker.Home, "default", catalog.TableInput{
		Name: "v", TableType: ddl.View, ViewOriginalText: "SELECT 3 * 1.0 / 70 AS rate",
		StorageDescriptor: &catalog.StorageDescriptor{Columns: []catalog.Column{{Name: "rate", Type: "decimal(12,1)"}}},
	}))
	for _, sql := range []string{"SELECT * FROM v", "FROM v"} {
		f.expect(t, f.request(sql), "rate:double\n0.04285714285714286\n")
	}
}
