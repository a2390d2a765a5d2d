package check_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// run feeds fixed rows to a program, and returns the sorted rows of one of its streams.
func run(program *engine.Program, stream string) (out []string, err error) {
	instance := program.New(engine.Limits{StateBytes: 16 << 20, RowsPerInput: 10_000})
	instance.Subscribe(stream, func(row value.Row) {
		out = append(out, fmt.Sprintf("%d %x", row.Time, value.Append(nil, value.OfFields(row.Values))))
	})
	keys := []value.Value{value.OfText("a"), value.OfText("b"), value.OfText("c"), {}}
	var rows []value.Row
	for i := range int64(24) {
		values := []value.Value{keys[i%4], value.OfInt(i % 7), value.OfFloat(float64(i)), value.OfInt(i * 900), {}, {}, {}, {}}
		for column, used := range program.UsedColumns() {
			if !used {
				values[column] = value.Value{}
			}
		}
		rows = append(rows, value.Row{Time: i * 500, Values: values})
	}
	table := [][]value.Value{{keys[0], value.OfInt(1)}, {keys[0], value.OfInt(5)}, {keys[1], {}}}
	err = errors.Join(instance.SetTable(table), instance.Push(0, rows), instance.Advance(1e6))
	slices.Sort(out)
	return out, err
}

// stages read the columns k, a and b of the source $, and produce such columns.
var stages = []string{
	"SELECT * FROM $ WHERE a > 1",
	"SELECT k, b, a FROM $ WHERE b IS NULL OR k <> 'b'",
	"SELECT 'a', b + b, 2 FROM $",
	"SELECT k, 12 / a, b FROM $ WHERE a <> 0",
	"SELECT k, n, b FROM $ LEFT JOIN r USING (k)",
	"SELECT r.k, a, n FROM r, $ WHERE n = b AND r.k = 'a'",
	"SELECT t.k, b, n FROM $ LEFT JOIN r ON t.k = r.k AND a > 2 AND n > 1 WHERE b < 20",
	"SELECT k, b, b FROM $ WHERE k IN (SELECT k FROM r WHERE n <= a)",
	"SELECT k, SUM(b) OVER (PARTITION BY k ROWS 2 PRECEDING), MAX(a) OVER (RANGE INTERVAL '1' SECOND PRECEDING) FROM $",
	"SELECT k, COUNT(*), SUM(b) FROM $ GROUP BY STEP(ROWTIME BY INTERVAL '3' SECOND), k",
	"SELECT MIN(k), b, SUM(a) FROM $ WINDOWED BY STAGGER (PARTITION BY b RANGE INTERVAL '2' SECOND)",
	"SELECT * FROM $ ORDER BY FLOOR(ROWTIME TO SECOND), b DESC",
	"SELECT k, a, 1 FROM (SELECT DISTINCT STEP(ROWTIME BY INTERVAL '9' SECOND), k, a FROM $)",
	"SELECT k, a, p FROM TABLE(GROUP_RANK(CURSOR(SELECT * FROM $), 'B', 'P', 'desc', 'asc', 0, 0))",
	"SELECT 'b', item, item_count FROM TABLE(TOP_K_ITEMS_TUMBLING(CURSOR(SELECT * FROM $), 'B', 2, 4))",
}

var firstStages = []string{
	`SELECT k, v, CAST("price" AS INT) FROM s`,
	"SELECT k, v, 1 FROM s UNION ALL SELECT 'a', 5, v FROM s",
	"SELECT x.k, x.v, y.v FROM s OVER (ROWS 4 PRECEDING) x, s y WHERE x.k = y.k",
	"SELECT x.k, x.v, y.v FROM s OVER (RANGE INTERVAL '2' SECOND PRECEDING) x JOIN s y ON x.k = y.k",
	"SELECT y.k, x.v, y.v FROM s OVER (RANGE INTERVAL '2' SECOND PRECEDING) x FULL JOIN s y ON x.k = y.k AND x.v > y.v",
}

// The optimizer works within one pump. Nested sub-queries must therefore give the same rows as a
// chain of pumps, between which no condition moves and no column is removed.
func TestOptimizerKeepsResults(t *testing.T) {
	pump := func(name, query string) string {
		return fmt.Sprintf("CREATE STREAM %[1]s (k VARCHAR(8), a BIGINT, b BIGINT); CREATE PUMP %[1]s AS INSERT INTO %[1]s %[2]s;\n", name, query)
	}
	results := func(code string) []string {
		program, err := engine.Compile(code, catalog)
		if err != nil {
			t.Fatalf("%s%v", code, err)
		}
		rows, err := run(program, "O")
		if err != nil {
			t.Fatalf("%s%v", code, err)
		}
		return rows
	}
	const rounds = 400
	random, withRows := rand.New(rand.NewPCG(1, 2)), 0
	for range rounds {
		nested := firstStages[random.IntN(len(firstStages))]
		last, chained := nested, ""
		for i := range 1 + random.IntN(4) {
			stage, name := stages[random.IntN(len(stages))], fmt.Sprint("m", i)
			chained, last = chained+pump(name, last), strings.Replace(stage, "$", name+" t", 1)
			nested = strings.Replace(stage, "$", "("+nested+") t (k, a, b)", 1)
		}
		got, want := results(pump("o", nested)), results(chained+pump("o", last))
		if !slices.Equal(got, want) {
			t.Fatalf("%s\ngot  %v\nwant %v", nested, got, want)
		}
		withRows += min(len(got), 1)
	}
	if withRows < rounds/2 {
		t.Errorf("only %d of %d queries had results", withRows, rounds)
	}
}

// FuzzCompile checks that code either gets an error with a position, or runs without a fault.
func FuzzCompile(f *testing.F) {
	for i, stage := range stages {
		f.Add(strings.Replace(stage, "$", "("+firstStages[i%len(firstStages)]+") t (k, a, b)", 1))
	}
	paths, _ := filepath.Glob("testdata/cases/*")
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		for line := range strings.Lines(string(data)) {
			if strings.HasPrefix(line, "SELECT") || strings.HasPrefix(line, "CREATE") {
				f.Add(line)
			}
		}
	}
	f.Fuzz(compileAndRun)
}

func compileAndRun(t *testing.T, code string) {
	build := engine.Compile
	if syntax.IsQuery(code) {
		build = engine.CompileQuery
	}
	program, err := build(code, catalog)
	if err != nil {
		if fault, ok := errors.AsType[*syntax.Error](err); !ok || fault.From.Line < 1 || fault.To.Line < fault.From.Line {
			t.Errorf("%s: error without a position: %v", code, err)
		}
		return
	}
	_, err = run(program, engine.ErrorStream)
	if _, limited := errors.AsType[*engine.LimitError](err); err != nil && !limited {
		t.Errorf("%s: %v", code, err)
	}
}
