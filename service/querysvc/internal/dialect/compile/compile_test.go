package compile

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/sqltoken"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
)

// The values of compiled queries are tested in package differential.

func withTable(sql string) (*Result, error) {
	return Query(sql, Options{Table: func([]string) ([]Column, error) {
		return []Column{
			{Name: "n", Type: bigintType},
			{Name: "s", Type: sqltype.Of(sqltype.Varchar)},
			{Name: "ts", Type: sqltype.Of(sqltype.Timestamp), Stored: &sqltype.Type{Kind: sqltype.Timestamp, Precision: 6}},
			{Name: "$path", Type: sqltype.Of(sqltype.Varchar), Hidden: true},
		}, nil
	}})
}

func outcome(err error) string {
	switch _, unsupported := errors.AsType[*library.UnsupportedError](err); {
	case err == nil:
		return "compiled"
	case IsInvalid(err):
		return "invalid"
	case unsupported:
		return "unsupported"
	case errors.Is(err, library.ErrTooComplex), errors.Is(err, syntax.ErrTooComplex):
		return "too complex"
	}
	return ""
}

var outcomes = map[string]string{
	"SELECT db.t.n FROM db.t":                     "compiled",
	"SELECT [1]":                                  "invalid",
	"SELECT main.concat(s, s) FROM t":             "invalid",
	`SELECT "$key"(n) FROM t`:                     "invalid",
	"SELECT n + 1 AS m, m FROM t":                 "invalid",
	"SELECT 1 FROM t WHERE max(n) > 1":            "invalid",
	"SELECT CAST(n AS text) FROM t":               "invalid",
	"SELECT ?":                                    "invalid",
	"SELECT ST_Point(n, n), list_value(1) FROM t": "invalid",
	// What depends on an unsupported part must not look invalid.
	"SELECT s, qdigest_agg(n) FROM t GROUP BY s ORDER BY qdigest_agg(n)":                                         "unsupported",
	"SELECT DISTINCT p.x + 1, p[1] FROM (SELECT ST_Point(n, n) p FROM t) WHERE p ORDER BY 1":                     "unsupported",
	"SELECT ST_Point(n, n) p FROM t ORDER BY p.x":                                                                "unsupported",
	"SELECT a, count(*) FROM t, UNNEST(ST_Points(s)) u(a, b) GROUP BY a UNION SELECT 1, 2":                       "unsupported",
	"SELECT m.c, grouping(c) FROM t MATCH_RECOGNIZE (MEASURES 1 AS c PATTERN (a) DEFINE a AS true) m GROUP BY c": "unsupported",
	"SELECT transform(ARRAY[s], x -> CAST(x AS setdigest)) IN (SELECT 1) FROM t":                                 "unsupported",
	"SELECT * FROM t FOR VERSION AS OF 1":                                                                        "unsupported",
	"WITH FUNCTION f(x int) RETURNS int RETURN x SELECT f(2)":                                                    "unsupported",
}

func TestOutcomes(t *testing.T) {
	for sql, want := range outcomes {
		if _, err := withTable(sql); outcome(err) != want {
			t.Errorf("%s: got %v, want %s", sql, err, want)
		}
	}
}

func TestMentions(t *testing.T) {
	for sql, want := range map[string]string{
		"SELECT count(*) FROM t":                       "",
		"SELECT * FROM t":                              "n s ts",
		`SELECT a."$path" FROM t a JOIN t b USING (N)`: "$path N n",
		"SELECT b FROM t x(a, b, c)":                   "b s",
	} {
		if r, err := withTable(sql); err != nil || strings.Join(r.Mentions, " ") != want {
			t.Errorf("%s: got %+v, %v; want %q", sql, r, err, want)
		}
	}
}

func TestExpansionIsLimited(t *testing.T) {
	nest := func(before, core, after string) string {
		return strings.Repeat(before, 40) + core + strings.Repeat(after, 40)
	}
	for _, sql := range []string{
		nest("SELECT *, * FROM (", "SELECT n FROM t", ")"),
		nest("SELECT ROW(n, n) n FROM (", "SELECT n FROM t", ")"),
		nest("SELECT s || s s FROM (", "SELECT 'a' s", ")") + nest(", (SELECT *, * FROM t", "", ")"),
		nest("SELECT ROW((", "SELECT 1", "), 1).*"),
		"SELECT " + nest("transform(ARRAY[1], x -> ", "x", ")"),
	} {
		if _, err := withTable(sql); outcome(err) != "too complex" {
			t.Errorf("%.60s: got %v", sql, err)
		}
	}
}

func FuzzQuery(f *testing.F) {
	for sql := range outcomes {
		f.Add(sql)
	}
	cases, err := os.ReadFile("../differential/testdata/queries.sql")
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.Lines(string(cases)) {
		f.Add(line)
		f.Add("SELECT " + line)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		r, err := withTable(sql)
		if outcome(err) == "" {
			t.Fatalf("unclassified error: %v", err)
		} else if err != nil {
			return
		}
		for _, column := range r.Columns {
			if column.Type.Contains(func(t *sqltype.Type) bool { return t.Kind == failed.Type.Kind }) {
				t.Fatalf("column %s failed without an error", column.Name)
			}
		}
		// The caller's text must stay inside quotes.
		depth := 0
		for s := (sqltoken.Scanner{Text: r.SQL}); s.Peek().Kind != sqltoken.End; {
			switch token := s.Next(); {
			case token.Kind == sqltoken.Unclosed, token.Is(";"), depth < 0:
				t.Fatalf("malformed SQL: %s", r.SQL)
			case token.Is("("):
				depth++
			case token.Is(")"):
				depth--
			}
		}
		if depth != 0 {
			t.Fatalf("unbalanced SQL: %s", r.SQL)
		}
	})
}

func TestWarnsOfKeysAsTheyAreSpelled(t *testing.T) {
	text := sqltype.Of(sqltype.Varchar)
	o := Options{Table: func([]string) ([]Column, error) {
		return []Column{{Name: "m", Type: sqltype.MapOf(text, text).Folded(sqltype.Varchar)}}, nil
	}}
	for item, want := range map[string]bool{"k": true, "map_keys(m)": true, "k = v": true, "lower(k)": false, "k = 'a'": false, "m['a'], m[k], v": false} {
		if r, err := Query("SELECT "+item+" FROM t, UNNEST(m) u(k, v)", o); err != nil || (r.Warnings != nil) != want {
			t.Errorf("%s: got %+v, %v", item, r, err)
		}
	}
}

// TestCallsShareTheirDocument bounds the SQL, whose size decides how long DuckDB plans.
func TestCallsShareTheirDocument(t *testing.T) {
	for _, function := range []string{"json_extract_scalar", "json_extract", "json_size"} {
		r, err := Query("SELECT 1"+strings.Repeat(", "+function+"(s, '$.a')", 100)+" FROM (VALUES 'a', 'b') t(s)", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if repairs := strings.Count(r.SQL, "list_reduce("); repairs > 3 {
			t.Errorf("100 calls of %s repair their document %d times", function, repairs)
		}
	}
}
