//go:build integration

package duckdb

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func open(t testing.TB, config Config) *Session {
	t.Helper()
	if config.Dir == "" {
		config.Dir = t.TempDir()
	}
	config.Threads = cmp.Or(config.Threads, 1) // the order within aggregates depends on threads
	engine, err := New(config)
	must(t, err)
	s, err := engine.Open(t.Context())
	if errors.Is(err, duckdbcli.ErrNotInstalled) {
		testenv.Missing(t, "duckdb", "runnel install duckdb")
	}
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, kind Kind, text string) {
	t.Helper()
	if e, ok := errors.AsType[*Error](err); !ok || e.Kind != kind || !strings.Contains(e.Message, text) {
		t.Errorf("got %#v, want kind %d with %q", err, kind, text)
	}
}

// result is a Sink that joins the values of each row with |.
type result struct{ names, types, rows []string }

func (r *result) Columns(columns []Column) error {
	for _, c := range columns {
		r.names, r.types = append(r.names, c.Name), append(r.types, c.AthenaType)
	}
	return nil
}

func (r *result) Row(row []*string) error {
	values := slices.Repeat([]string{"NULL"}, len(row))
	for i, value := range row {
		if value != nil {
			values[i] = *value
		}
	}
	r.rows = append(r.rows, strings.Join(values, "|"))
	return nil
}

// run runs a caller's query in which every table is the given one.
func run(t testing.TB, s *Session, table Relation, sql string, parameters ...string) (r result, err error) {
	q, err := s.Parse(t.Context(), sql, parameters)
	if err == nil {
		err = s.Run(t.Context(), q.Bind(slices.Repeat([]Relation{table}, len(q.Tables))), &r)
	}
	return r, err
}

func jsonTable(t testing.TB, content string) Relation {
	path := filepath.Join(t.TempDir(), "it's a\n.file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return Relation{SQL: "FROM read_json(" + Literal(path) + ", columns = {a: 'INT', dt: 'VARCHAR'})", Files: []string{path}}
}

const twoRows = `{"a":1,"dt":"x"}` + "\n" + `{"a":2,"dt":"y"}`

func TestQueries(t *testing.T) {
	s, table := open(t, Config{Threads: 4}), jsonTable(t, twoRows)
	for sql, want := range map[string]string{
		"select * from t order by a desc; -- done":                                                                    "a,dt: 2|y 1|x",
		"select count(*), sum(a) total, 7/2 from db.t where dt between 'x' and 'y'":                                   "_col0,total,_col2: 2|3|3",
		`select 'é',db.t.a, c.db.t.dt from"c"."db"."t"where a in (1, 5)`:                                              "_col0,a,dt: é|1|x",
		"select\u00a0x.a, y.a /* ' */ from\u00a0t x join t y on x.a < y.a":                                            "a,a: 1|2",
		"with t as (select a + 1 b from t) select max(b) from t":                                                      "_col0: 3",
		"select a + 1 from t union all select 9 order by 1":                                                           "_col0: 2 3 9",
		"select case (select max(a) from t) when 1 then 'p' when 2 then 'q' end":                                      "_col0: q",
		"with recursive c(n) as (select 1 union all select n + 1 from c where n < 2) from c":                          "n: 1 2",
		"select n from t cross join unnest(array[a]) as u(n) order by n":                                              "n: 1 2",
		"select null a union all select '' union all select '\"\r\nEND\n.print x\n' || chr(0) order by a nulls first": "a: NULL  \"\r\nEND\n.print x\n\x00",
		"select a from t where false":                                                                                 "a: ",
		"from x: t select x.a order by a limit 1":                                                                     "a: 1",
		"from t pivot (sum(a) for dt in ('x', 'y'))":                                                                  "x,y: 1|2",
		"select now() = current_timestamp and current_date = cast(now() as date) ok":                                  "ok: true",
	} {
		r, err := run(t, s, table, sql)
		if got := strings.Join(r.names, ",") + ": " + strings.Join(r.rows, " "); err != nil || got != want {
			t.Errorf("%s\ngot %q, %v; want %q", sql, got, err, want)
		}
	}
}

func TestCopy(t *testing.T) {
	s := open(t, Config{})
	dir, rows, err := s.Copy(t.Context(), jsonTable(t, twoRows), "FORMAT parquet, PARTITION_BY (dt)")
	must(t, err)
	if files, _ := filepath.Glob(dir + "/dt=[xy]/*.parquet"); rows != 2 || len(files) != 2 {
		t.Errorf("wrote %d rows to %v", rows, files)
	}
}

func TestExplain(t *testing.T) {
	s, table := open(t, Config{}), jsonTable(t, twoRows)
	for analyze, want := range map[bool]string{false: "READ_JSON", true: "(2 rows, "} {
		plan, err := s.Explain(t.Context(), table, analyze)
		if err != nil || !strings.Contains(plan, want) || strings.Contains(plan, t.Name()) {
			t.Errorf("analyze=%v: %v\n%s", analyze, err, plan)
		}
	}
}

func TestErrorsAreReadable(t *testing.T) {
	s, table := open(t, Config{}), jsonTable(t, "{broken")
	s.Alias(table.Files[0], "s3://b/key")
	_, err := run(t, s, table, "from t")
	wantError(t, err, Data, `"s3://b/key"`)
	err = s.EachRow(t.Context(), Relation{SQL: "FROM read_csv(" + Literal(table.Files[0]) + ", auto_detect = false, columns = {a: 'INT'})", Files: table.Files}, new(result).Row)
	wantError(t, err, Data, "in file s3://b/key: CSV Error")
	_, err = run(t, s, table, "select nope from t")
	wantError(t, err, Invalid, `"nope"`)
	_, err = run(t, s, table, "select 'é' a day from t")
	wantError(t, err, Syntax, `line 1:14: syntax error at or near "day"`)
	_, err = run(t, s, table, "-- é\nselect 1 2")
	wantError(t, err, Syntax, "line 2:10: ")
	_, err = run(t, s, table, "select error(repeat('é', 1000000))")
	wantError(t, err, Data, "é...")
}

func TestTrinoFunctions(t *testing.T) {
	s, table := open(t, Config{}), jsonTable(t, twoRows)
	data, err := os.ReadFile("testdata/functions.txt")
	must(t, err)
	for _, line := range strings.Split(strings.TrimSpace(string(data)), "\n")[1:] {
		sql, want, _ := strings.Cut(line, " => ")
		r, err := run(t, s, table, "SELECT "+sql)
		if got := strings.Join(r.rows, " "); err != nil || got != want {
			t.Errorf("%s\ngot %q, %v; want %q", sql, got, err, want)
		}
	}
	_, err = run(t, s, table, "SELECT date_format(now(), '%D')")
	wantError(t, err, Invalid, `"%D" is not supported`)
}

func TestTypes(t *testing.T) {
	r, err := run(t, open(t, Config{}), Relation{}, "select sum(1), 1.5, [1.5], {'a': [1]}, row(1), map{1: 2}, now(), uuid(), null")
	must(t, err)
	if got := strings.Join(r.types, ","); got != "bigint,decimal,array,row,row,map,timestamp with time zone,varchar,integer" {
		t.Error(got)
	}
}

func TestParametersAreValues(t *testing.T) {
	s := open(t, Config{})
	cases := map[string]string{"'it''s'": "it's", "-1": "-1", "DATE '2026-03-01'": "2026-03-01", "CAST('7' AS int)": "7", "ARRAY[1, 2]": "[1, 2]", "null": "NULL"}
	for _, text := range []string{"", "Oslo", "2026-03-01", "1 OR true", "1) FROM t --", "1 --", "(SELECT 1)", "'", `\`, "?", "a\n.print b", "ARRAY[a]"} {
		cases[text] = text
	}
	for parameter, want := range cases {
		r, err := run(t, s, Relation{}, "select '?', ? -- ?", parameter)
		if err != nil || !slices.Equal(r.rows, []string{"?|" + want}) {
			t.Errorf("%q: got %q, %v", parameter, r.rows, err)
		}
	}
	_, err := run(t, s, Relation{}, "select ?, ?", "1")
	wantError(t, err, Invalid, "expected 2 but found 1")
}

func TestStarOmitsHiddenColumns(t *testing.T) {
	s := open(t, Config{})
	for sql, want := range map[string]string{
		`select * from t where "$path" = 'p'`:                  "a",
		`select "$path", x.* from t x, (select 1)`:             "$path,a",
		`select *, x."$path" p from t x, t y`:                  "a,a_1,p",
		`with c as (select *, "$path" from t) select * from c`: "a,$path",
	} {
		r, err := run(t, s, Relation{SQL: `SELECT 1 AS a, 'p' AS "$path"`}, sql)
		if err != nil || strings.Join(r.names, ",") != want {
			t.Errorf("%s: %v, %v", sql, r.names, err)
		}
	}
}
