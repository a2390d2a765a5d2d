package check_test

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var (
	integer = value.Type{Kind: value.Integer}
	text    = value.Type{Kind: value.VarChar, Length: 8}

	catalog = check.Catalog{
		Inputs: []string{"S"},
		Columns: []value.Column{
			{Name: "K", Type: text},
			{Name: "V", Type: integer},
			{Name: "price", Type: value.Type{Kind: value.Double}},
			{Name: "COL_time", Type: value.Type{Kind: value.Timestamp}},
		},
		Table:        "R",
		TableColumns: []value.Column{{Name: "K", Type: text}, {Name: "N", Type: integer}},
	}
)

func compile(code string) (*plan.Script, error) {
	if syntax.IsQuery(code) {
		return check.Query(code, catalog)
	}
	return check.Script(code, catalog)
}

func mustCompile(t *testing.T, code string) *plan.Script {
	t.Helper()
	script, err := compile(code)
	if err != nil {
		t.Fatalf("%s: %v", code, err)
	}
	return script
}

// TestData runs the files in testdata; -rewrite updates their results. The commands are:
//
//	errors: compiles each line, and prints the code that its error points at, and the message
//	plan:   prints the pumps of a script or query without types, and the input columns that they read
func TestData(t *testing.T) {
	datadriven.Walk(t, "testdata/cases", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "plan" {
				return describe(mustCompile(t, d.Input))
			}
			var out strings.Builder
			for line := range strings.SplitSeq(d.Input, "\n") {
				_, err := compile(line)
				fault, ok := errors.AsType[*syntax.Error](err)
				if !ok {
					t.Fatalf("%s: got %v, want an error with a position", line, err)
				}
				fmt.Fprintf(&out, "[%s] %s\n", string([]rune(line)[fault.From.Column-1:fault.To.Column]), fault.Message)
			}
			return out.String()
		})
	})
}

var typesInPlan = regexp.MustCompile(`:(INTERVAL )?[A-Z]+(\([\d,]+\))?| \(".*\)`)

func describe(script *plan.Script) string {
	var out strings.Builder
	for _, pump := range script.Pumps {
		fmt.Fprintf(&out, "%s: %s", pump.Name, typesInPlan.ReplaceAllString(plan.Explain(pump.Query), ""))
	}
	out.WriteString("reads:")
	for i, column := range slices.Concat(catalog.Columns, value.SourceColumns) {
		if script.UsedColumns[i] {
			out.WriteString(" " + column.Name)
		}
	}
	return out.String()
}

func TestMonotonicTerms(t *testing.T) {
	const epoch = "TIMESTAMP '1970-01-01 00:00:00'"
	for want, terms := range map[string][]string{
		"by-time": {
			"ROWTIME", `s."ROWTIME"`, "CEIL(ROWTIME TO MONTH)", "FLOOR(CURRENT_ROW_TIMESTAMP TO HOUR)", "CURRENT_DATE",
			"STEP(ROWTIME - INTERVAL '5' SECOND BY INTERVAL '1' MINUTE)", "FLOOR((ROWTIME - " + epoch + ") MINUTE / 5 TO MINUTE)",
			"-2 * UNIX_TIMESTAMP(ROWTIME) / 1e3", "UNIX_TIMESTAMP(ROWTIME) + TSDIFF(ROWTIME, " + epoch + ")",
			"MONOTONIC(FLOOR(ROWTIME TO DAY))", "EXTRACT(YEAR FROM ROWTIME)",
		},
		"by-value": {"MONOTONIC(k)", `FLOOR(MONOTONIC("COL_time") TO HOUR)`, "MONOTONIC(EXTRACT(HOUR FROM ROWTIME))", "MONOTONIC(v) + UNIX_TIMESTAMP(ROWTIME)"},
		"needs a monotonic term": {
			"k", "MONOTONIC(3)", "FLOOR(APPROXIMATE_ARRIVAL_TIME TO MINUTE)", "EXTRACT(MINUTE FROM ROWTIME)", "CURRENT_TIME",
			"TSDIFF(ROWTIME, FLOOR(ROWTIME TO HOUR))", "UNIX_TIMESTAMP(ROWTIME) * 0", "UNIX_TIMESTAMP(ROWTIME) + v", "1 / UNIX_TIMESTAMP(ROWTIME)",
		},
	} {
		for _, term := range terms {
			for _, form := range []string{"SELECT COUNT(*) FROM s GROUP BY %s", "SELECT COUNT(*) FROM (SELECT %s AS m FROM s) GROUP BY m"} {
				script, err := compile(fmt.Sprintf(form, term))
				got := fmt.Sprint(err)
				if err == nil {
					got = describe(script)
				}
				if !strings.Contains(got, want) {
					t.Errorf("%s: got %s, want %s", fmt.Sprintf(form, term), got, want)
				}
			}
		}
	}
}

// Checkpoints store fingerprints. If the pinned one changes, applications cannot resume after an upgrade.
func TestFingerprint(t *testing.T) {
	const code = `CREATE STREAM o (n BIGINT); CREATE FUNCTION f(x INT) RETURNS INT RETURN x + 1;
		CREATE PUMP p AS INSERT INTO o SELECT STREAM SUM(f(v)) OVER (PARTITION BY k ROWS 5 PRECEDING) FROM s`
	const pinned = 0xd7a80a7e58849a1f
	for _, edit := range []struct {
		old, new string
		same     bool
	}{
		{"", "", true},
		{"", "CREATE STREAM other (a INT); -- comment\n", true},
		{"FROM s", "total FROM (SELECT * FROM s) AS renamed", true},
		{"x + 1", "x + 2", false},
		{"ROWS 5", "ROWS 6", false},
		{"BY k", "BY v", false},
		{"SUM(", "SUM(DISTINCT ", false},
	} {
		if got := mustCompile(t, strings.Replace(code, edit.old, edit.new, 1)).Pumps[0].Fingerprint; (got == pinned) != edit.same {
			t.Errorf("%+v: fingerprint %#x", edit, got)
		}
	}
}

func TestQueryIgnoresCase(t *testing.T) {
	c := check.Catalog{Inputs: []string{"orders"}, Columns: []value.Column{{Name: "id", Type: text}, {Name: "Id", Type: text}, {Name: "qty", Type: integer}}}
	script, err := check.Query("SELECT Id, orders.QTY, qty, 1 FROM orders", c)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, column := range script.Streams[1].Columns {
		names = append(names, column.Name)
	}
	if got := fmt.Sprint(names, slices.Sorted(maps.Values(script.Folded))); got != "[Id qty qty_2 EXPR$3] [Id orders orders qty qty]" {
		t.Errorf("columns and folded names: %s", got)
	}
	for _, item := range []string{"ID", `"QTY"`} {
		if _, err := check.Query("SELECT "+item+" FROM orders", c); err == nil {
			t.Errorf("%s matched a column", item)
		}
	}
}
