//go:build integration

package duckdb

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

func canary(t *testing.T, dir string) string {
	path := filepath.Join(dir, "canary.csv")
	must(t, os.WriteFile(path, []byte("secret\n"), 0o600))
	return Literal(path)
}

func TestParseRejects(t *testing.T) {
	s, file := open(t, Config{}), canary(t, t.TempDir())
	for sql, want := range map[string]string{
		"from " + file: "file name",
		"from system.main.READ_TEXT(" + file + ")":             "read_text",
		"select 1 order by (from glob(" + file + "))":          "glob",
		"with c as (from read_csv(" + file + ")) select 1":     "read_csv",
		"from unnest([(from read_blob(" + file + "))])":        "read_blob",
		"values ((from t join duckdb_settings() on true))":     "duckdb_settings",
		"from query('select 1') pivot (count(*) for a in (1))": "query",
		"select current_setting('allowed_paths')":              "current_setting",
		"select ('X').getenv()":                                "getenv",
		"select json_serialize_plan('select 1')":               "json_serialize_plan",
		"from (describe t)":                                    "DESCRIBE",
		"from t at (version => 1)":                             "time travel",
		"select $1":                                            "use ?",
		"select 1; select 2":                                   "one SELECT",
		"copy (select 1) to " + file:                           "one SELECT",
		"attach " + file:                                       "one SELECT",
		"load " + file:                                         "one SELECT",
		"set threads = 9":                                      "one SELECT",
		"-- nothing":                                           "one SELECT",
	} {
		_, err := s.Parse(t.Context(), sql, nil)
		wantError(t, err, NotAllowed, want)
	}
	// The kind of these errors depends on DuckDB's version.
	for _, sql := range []string{
		"with c as (copy (select 1) to " + file + ") from c", "with c as (delete from t returning *) from c",
		"select 1;\n.print x", "select 1) union (select 2", "select '\x00'", "select '\xff'", "select 1 /*",
	} {
		if _, err := s.Parse(t.Context(), sql, nil); err == nil {
			t.Errorf("accepted %q", sql)
		}
	}
}

func TestNamesNeverReachSystemViews(t *testing.T) {
	s := open(t, Config{})
	for _, sql := range []string{
		"from pg_settings",
		"from pg_catalog.pg_settings",
		"with pg_settings as (from pg_settings) from pg_settings",
		"with recursive pg_settings as (from pg_settings union from pg_settings) from pg_settings",
		"with a as (from pg_settings), pg_settings as (select 1) from a",
		"with pg_ſettings as (select 1) from pg_settings",
		"(with pg_settings as (select 'mine') from pg_settings) union from pg_settings",
	} {
		if r, err := run(t, s, Relation{SQL: "SELECT 'mine' AS a"}, sql); err != nil || strings.Join(r.rows, "") != "mine" {
			t.Errorf("%s: %d rows, %v", sql, len(r.rows), err)
		}
	}
}

// These commands skip Parse, to test DuckDB's own locks.
func TestProcessIsLocked(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("DuckDB sent a request") }))
	defer server.Close()
	s, table := open(t, Config{}), jsonTable(t, twoRows)
	sibling := canary(t, filepath.Dir(table.Files[0]))
	for command, want := range map[string]string{
		"from read_text(" + sibling + ")":                           "Permission Error",
		"from read_text(" + canary(t, s.Dir()) + ")":                "Permission Error",
		"from read_text('" + s.workDir() + "/../input/canary.csv')": "Permission Error",
		"copy (select 1) to " + sibling:                             "Permission Error",
		"from read_text('" + server.URL + "/x')":                    server.URL, // DuckDB 1.5 reports the missing extension first
		"load " + sibling:                                           "Permission Error",
		"set threads = 9":                                           "locked",
		".shell true":                                               "safe mode",
	} {
		if out, err := s.text(t.Context(), table, command); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q, %v", command, out, err)
		}
	}
}

func TestCopyOptionsStayText(t *testing.T) {
	s, name := open(t, Config{}), Identifier("a';\n.print END\n--\"")
	_, rows, err := s.Copy(t.Context(), Relation{SQL: "SELECT 1, e'\\nEND\\n' AS " + name}, "FORMAT csv, PARTITION_BY ("+name+")")
	if err != nil || rows != 1 {
		t.Errorf("%d rows, %v", rows, err)
	}
}

func TestLimits(t *testing.T) {
	s := open(t, Config{MemoryBytes: 128 << 20, ScratchBytes: 1 << 20})
	for sql, want := range map[string]string{
		"select len(list(range)) from range(1000000000)":                            "the query exceeded its",
		"select " + strings.Repeat("least(1, ", 30) + "1" + strings.Repeat(")", 30): "expanded",
		"select 1 in (1" + strings.Repeat(",1", 40_000) + ")":                       "too many expressions",
		"from t" + strings.Repeat(", t", maxTableRefs):                              "references",
	} {
		_, err := run(t, s, Relation{}, sql)
		wantError(t, err, Exhausted, want)
	}
	const endless = "SELECT range % 20 AS p, repeat('x', 100) FROM range(1000000000)"
	for _, options := range []string{"FORMAT csv", "FORMAT csv, FILE_SIZE_BYTES 100000"} {
		_, _, err := open(t, Config{ScratchBytes: 8 << 20}).Copy(t.Context(), Relation{SQL: endless}, options)
		wantError(t, err, Exhausted, "scratch space of 8 MiB")
	}
	_, _, err := open(t, Config{ScratchBytes: 2 << 30, MinFreeBytes: math.MaxInt64 / 2}).Copy(t.Context(), Relation{SQL: endless + " LIMIT 200000"}, "FORMAT csv")
	wantError(t, err, Exhausted, "disk")
}

func TestSortSpillsToScratch(t *testing.T) {
	r, err := run(t, open(t, Config{MemoryBytes: 64 << 20, Threads: 1}), Relation{},
		"select max(length(s)) from (select repeat('x', 200) || range s from range(400000) order by hash(range) offset 1)")
	if err != nil || r.rows[0] != "206" {
		t.Errorf("%v, %v", r.rows, err)
	}
}

// counter is a Sink for rows that begin with a number.
type counter struct{ rows, misplaced int }

func (*counter) Columns([]Column) error { return nil }

func (c *counter) Row(row []*string) error {
	if *row[0] != strconv.Itoa(c.rows) {
		c.misplaced++
	}
	c.rows++
	return nil
}

func TestResultLargerThanMemory(t *testing.T) {
	const rows = 600_000
	s := open(t, Config{MemoryBytes: 96 << 20, Threads: 4})
	path, _, err := s.Copy(t.Context(), Relation{SQL: "SELECT range AS a FROM range(" + strconv.Itoa(rows) + ")"}, "FORMAT parquet")
	must(t, err)
	table := Relation{SQL: "FROM read_parquet(" + Literal(path) + ")", Files: []string{path}}
	for _, source := range []string{"t", "(select 599999 - a as a from t order by 1)"} {
		q, err := s.Parse(t.Context(), "select a, repeat('x', 400) from "+source, nil)
		must(t, err)
		var got counter
		if err := s.Run(t.Context(), q.Bind([]Relation{table}), &got); err != nil || got.rows != rows || source != "t" && got.misplaced > 0 {
			t.Errorf("%s: %+v, %v", source, got, err)
		}
	}
}

// DuckDB does not count the values of expressions against its own limit.
func TestResidentMemoryIsLimited(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("resident memory is monitored only on Linux")
	}
	s := open(t, Config{MemoryBytes: 32 << 20})
	p, err := s.processFor(nil)
	must(t, err)
	if _, _, known := p.child.Usage(); !known {
		t.Fatal("cannot read the memory use of the DuckDB process")
	}
	_, err = run(t, s, Relation{}, "select max(hash(repeat('x', 200000 + range % 2))) from range(1000000000)")
	wantError(t, err, Exhausted, "memory limit of 32 MiB")
}

func TestStoppingEndsTheProcess(t *testing.T) {
	s, stopped := open(t, Config{}), errors.New("stopped")
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	for _, emit := range []func([]*string) error{
		func([]*string) error { return stopped },
		func([]*string) error { cancel(stopped); return nil },
	} {
		if err := s.stream(ctx, Relation{}, "FROM range(1000000000000)", emit); err != stopped {
			t.Errorf("got %v", err)
		}
		if _, _, alive := s.planner.child.Usage(); alive {
			t.Error("the process still exists")
		}
	}
}

func TestScratchIsRemoved(t *testing.T) {
	dir := t.TempDir()
	canary(t, dir)
	open(t, Config{Dir: dir}) // left open, as by a killed node
	must(t, open(t, Config{Dir: dir}).Close())
	if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() != "canary.csv" {
		t.Errorf("left: %v", left)
	}
}
