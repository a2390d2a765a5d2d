package executor

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/catalogsvc"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// fixture is an executor with a real catalog and broker, and a bucket named lake.
type fixture struct {
	*Executor
	*testbroker.Node
	bucket   string
	prepared prepared
	writes   int
}

func newFixture(t testing.TB, program string) *fixture {
	f := &fixture{Node: testbroker.Start(t), bucket: filepath.Join(t.TempDir(), "lake"), prepared: prepared{}}
	f.Must(os.Mkdir(f.bucket, 0o700))
	buckets, err := lake.InDirectory(filepath.Dir(f.bucket))
	f.Must(err)
	engine, err := duckdb.New(duckdb.Config{Program: program, Dir: t.TempDir(), Threads: 1, MinFreeBytes: 1})
	f.Must(err)
	tables := catalogsvc.New(&service.Env{Broker: f.Broker, KV: f.KV, Now: time.Now}).Catalog
	f.Executor = New(Config{Catalog: tables, Lake: buckets, Engine: engine, Broker: f.Broker, Home: testbroker.Home})
	return f
}

type prepared map[string]string

func (p prepared) Get(_ context.Context, name string) (string, error) { return p[name], nil }
func (p prepared) Put(_ context.Context, name, sql string) error      { p[name] = sql; return nil }
func (p prepared) Delete(_ context.Context, name string) error        { delete(p, name); return nil }

// transcript is a Sink that prints a result.
type transcript struct{ strings.Builder }

func (s *transcript) Columns(columns []Column) error {
	var names []*string
	for _, c := range columns {
		names = append(names, new(strings.TrimSuffix(c.Name+":"+c.AthenaType, ":varchar")))
	}
	return s.Row(names)
}

func (s *transcript) Row(values []*string) error {
	texts := make([]string, len(values))
	for i, v := range values {
		if texts[i] = "NULL"; v != nil {
			texts[i] = strings.ReplaceAll(*v, "\n", `\n`)
		}
	}
	s.WriteString(strings.Join(texts, "|") + "\n")
	return nil
}

func (f *fixture) request(sql string) Request {
	return Request{SQL: sql, ID: fmt.Sprint("q", f.writes), Prepared: f.prepared, Caller: Caller{Realm: testbroker.Home, Authorize: func(_, _ string) error { return nil }}}
}

func (f *fixture) print(ctx context.Context, req Request) (string, Stats) {
	var out transcript
	stats, err := f.Run(ctx, req, &out)
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		fmt.Fprintln(&out, "error:", first)
	}
	if stats.Written != nil {
		f.writes++
		fmt.Fprintf(&out, "%d rows in\n%s\n", stats.WrittenRows, strings.Join(stats.Written, "\n"))
	}
	return out.String(), stats
}

func (f *fixture) put(key, content string) {
	path := filepath.Join(f.bucket, key)
	f.Must(os.MkdirAll(filepath.Dir(path), 0o700))
	f.Must(os.WriteFile(path, []byte(content), 0o600))
}

func (f *fixture) list(prefix string) (keys string) {
	f.Must(fs.WalkDir(os.DirFS(f.bucket), ".", func(key string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.HasPrefix(key, prefix) {
			keys += key + "\n"
		}
		return err
	}))
	return keys
}

// command runs a directive of a test file:
//
//	put    stores an object for each line "KEY CONTENT"
//	ls     lists the keys with a prefix
//	cat    prints an object
//	sql    runs a statement; deny=(ACTION,TEXT) denies an action on the ARNs that contain a text
func (f *fixture) command(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "put":
		for line := range strings.Lines(d.Input) {
			key, content, _ := strings.Cut(line, " ")
			f.put(key, content)
		}
		return ""
	case "ls":
		return f.list(d.Input)
	case "cat":
		content, err := os.ReadFile(filepath.Join(f.bucket, d.Input))
		f.Must(err)
		return string(content)
	}
	req := f.request(d.Input)
	req.ReadOnly = d.HasArg("readonly")
	d.MaybeScanArgs(t, "db", &req.Database)
	d.MaybeScanArgs(t, "region", &req.Caller.Region)
	d.MaybeScanArgs(t, "output", &req.OutputLocation)
	d.MaybeScanArgs(t, "parameters", &req.Parameters)
	d.MaybeScanArgs(t, "max-bytes", &req.MaxScannedBytes)
	if deny, ok := d.Arg("deny"); ok {
		req.Caller.Authorize = func(action, arn string) error {
			if action == deny.Vals[0] && strings.Contains(arn, deny.Vals[1]) {
				return stream.Errorf(stream.CodeAccessDenied, "denied")
			}
			return nil
		}
	}
	out, stats := f.print(t.Context(), req)
	if d.HasArg("files") {
		out += fmt.Sprintln("files:", stats.ScannedFiles)
	}
	return out
}

func TestCatalogStatementsNeedNoDuckDB(t *testing.T) {
	datadriven.Walk(t, "testdata/catalog", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, newFixture(t, filepath.Join(t.TempDir(), "missing")).command)
	})
}

func TestClassify(t *testing.T) {
	for sql, want := range map[string]Kind{
		"/* CREATE */ ((select 1));":      {"DML", "SELECT", true, true},
		"DESCRIBE t":                      {"UTILITY", "DESCRIBE_TABLE", true, true},
		"SHOW TABLES":                     {"UTILITY", "SHOW_TABLES", true, false},
		"CREATE TABLE t AS SELECT 1":      {"DDL", "CREATE_TABLE_AS_SELECT", false, false},
		"COPY (SELECT 1) TO 's3://lake/'": {"DML", "COPY_TO", false, false},
		"SELECT 1; DROP TABLE t":          {Type: "DML"},
	} {
		if got := Classify(sql); got != want {
			t.Errorf("%s: got %+v, want %+v", sql, got, want)
		}
	}
}
