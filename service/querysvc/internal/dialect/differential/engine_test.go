//go:build integration

package differential

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/compile"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/library"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/resulttext"
)

type outcome int

const (
	answered outcome = iota
	failed           // on its values
	rejected         // with an error that names Trino
	invalid          // the executor would run it as DuckDB's SQL
	broken           // DuckDB does not accept the compiled SQL
)

var brokenSQL = regexp.MustCompile(`(Parser|Syntax|Binder|Catalog|INTERNAL|FATAL) Error|ended unexpectedly`)

func outcomeOf(err error) outcome {
	engine, _ := errors.AsType[*duckdb.Error](err)
	switch {
	case err == nil:
		return answered
	case errors.As(err, new(*syntax.Error)), errors.As(err, new(*library.InvalidError)):
		return invalid
	case brokenSQL.MatchString(err.Error()), engine != nil && (engine.Kind == duckdb.Syntax || engine.Kind == duckdb.NotAllowed):
		return broken
	case strings.Contains(err.Error(), "Trino engine"):
		return rejected
	}
	return failed
}

func compileQuery(sql string) (*compile.Result, error) {
	return compile.Query(sql, compile.Options{Now: time.Now()})
}

func openSession(t *testing.T) *duckdb.Session {
	engine, err := duckdb.New(duckdb.Config{Dir: t.TempDir(), Threads: 1})
	must(t, err)
	s, err := engine.Open(t.Context())
	if errors.Is(err, duckdbcli.ErrNotInstalled) {
		testenv.Missing(t, "duckdb", "runnel install duckdb")
	}
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// result is the default engine's answer, and the sink that collects it.
type result struct {
	columns []compile.Column
	rows    [][]string
	err     error
}

func (*result) Columns([]duckdb.Column) error { return nil }

func (r *result) Row(values []*string) error {
	row := make([]string, len(values))
	for i, value := range values {
		if row[i] = "NULL"; value != nil {
			row[i] = strconv.Quote(*value)
		}
	}
	r.rows = append(r.rows, row)
	return nil
}

// run takes the same path as the executor.
func run(t *testing.T, s *duckdb.Session, sql string) result {
	compiled, err := compileQuery(sql)
	if err != nil {
		return result{err: err}
	}
	query, err := s.Compiled(t.Context(), compiled, nil)
	if err != nil {
		return result{err: err}
	}
	relation, r := query.Bind(nil), result{columns: compiled.Columns}
	relation.AthenaText = true
	r.err = s.Run(t.Context(), relation, &r)
	return r
}

// runFailing returns the error of each compiled query, or nil. It uses one plain DuckDB, because a session starts
// a new process after each error, which costs far more than a query.
func runFailing(t *testing.T, s *duckdb.Session, queries []string) []error {
	script := ".bail off\n.mode trash\nSET threads = 1; SET TimeZone = 'UTC'; SET integer_division = true;\n"
	for _, sql := range queries {
		script += fmt.Sprintf("FROM query(decode(unhex('%x')));\nSELECT error('end of ' || 'case');\n", sql)
	}
	cmd := exec.CommandContext(t.Context(), s.Program().Path, "-no-init", "-batch")
	cmd.Stdin = strings.NewReader(script)
	output, err := cmd.CombinedOutput()
	messages := regexp.MustCompile(`.*end of case`).Split(string(output), -1)
	if len(messages) < 2 {
		t.Fatalf("DuckDB ended with %v: %s", err, output)
	}
	errs := make([]error, len(queries))
	for i, message := range messages[:len(messages)-1] {
		if message, _, _ = strings.Cut(strings.TrimSpace(message), "\nLINE "); strings.Contains(message, "Error") {
			errs[i] = errors.New(message)
		}
	}
	return errs
}

var ignoredInTypes = regexp.MustCompile(`(varchar)\(\d+\)|[" ]`)

// difference says how r differs from Trino's answer, or returns "". A rejection is no difference.
func (r result) difference(a *answer, ordered bool) string {
	switch got := outcomeOf(r.err); {
	case got == rejected, got == failed && a.Error != "", got == invalid && a.Invalid:
		return ""
	case got == invalid:
		return fmt.Sprintf("is valid in Trino, but would run as DuckDB's SQL: %v", r.err)
	case got != answered:
		return fmt.Sprintf("fails: %.400v\n\tTrino: %s%s", r.err, a.Error, a.Rows)
	case a.Error != "":
		return fmt.Sprintf("gives %s, but Trino fails with %s", r.rows, a.Error)
	}
	var names []string
	for _, c := range r.columns {
		names = append(names, c.Type.String())
	}
	plain := func(names []string) string { return ignoredInTypes.ReplaceAllString(strings.Join(names, ","), "$1") }
	if !strings.EqualFold(plain(names), plain(a.Types)) {
		return fmt.Sprintf("types: %q\n\tTrino: %q", names, a.Types)
	}
	want, err := a.text(r.columns)
	if err != nil {
		return fmt.Sprintf("cannot read Trino's answer: %v", err)
	}
	if !ordered {
		slices.SortFunc(want, slices.Compare)
		slices.SortFunc(r.rows, slices.Compare)
	}
	if !slices.EqualFunc(r.rows, want, slices.Equal) {
		return fmt.Sprintf("gives: %s\n\tTrino: %s", r.rows, want)
	}
	return ""
}

// text returns the rows as a client of the Trino engine gets them.
func (a *answer) text(columns []compile.Column) (rows [][]string, _ error) {
	for _, values := range a.Rows {
		row := make([]string, len(values))
		for i, value := range values {
			if row[i] = "NULL"; string(value) == "null" {
				continue
			}
			text, err := resulttext.NewColumn("", columns[i].Type, true).FromTrino(string(value))
			if err != nil {
				return nil, err
			}
			row[i] = strconv.Quote(text)
		}
		rows = append(rows, row)
	}
	return rows, nil
}
