package engine

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const wideColumns = 200

// wideCode returns three pumps that select an expression for each of many columns. # stands for the column's number.
func wideCode(columnType, expression, rest string) (string, Catalog) {
	catalog := Catalog{Inputs: []string{"S"}, Columns: []value.Column{{Name: "T", Type: value.Type{Kind: value.VarChar, Length: 20}}}}
	columns, selected := []string{"T VARCHAR(20)"}, []string{"S.T"}
	for i := range wideColumns {
		catalog.Columns = append(catalog.Columns, value.Column{Name: fmt.Sprint("C", i), Type: value.Type{Kind: value.Integer}})
		columns = append(columns, fmt.Sprintf("C%d %s", i, columnType))
		selected = append(selected, strings.ReplaceAll(expression, "#", fmt.Sprint(i)))
	}
	if expression == "*" {
		selected = []string{"*"}
	}
	code := "CREATE STREAM O (" + strings.Join(columns, ",") + ");"
	for i := range 3 {
		code += fmt.Sprintf("CREATE PUMP P%d AS INSERT INTO O SELECT STREAM %s FROM S %s;", i, strings.Join(selected, ","), rest)
	}
	return code, catalog
}

func reachableBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second empties sync.Pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestCodeMemoryIsNotUnderestimated(t *testing.T) {
	for _, c := range [][3]string{
		{"INTEGER", "*"},
		{"DOUBLE", "*"},
		{"DOUBLE NOT NULL", "*"},
		{"DOUBLE", "1"},
		{"DOUBLE", "C#*1.5+C#/2e0+C#+C#+C#"},
		{"VARCHAR(30)", "UPPER(T)||'#'"},
		{"VARCHAR(30)", "REGEX_REPLACE(T,'(a|#)+\\d','',1,0)"},
		{"BOOLEAN", "T LIKE '%#_'"},
		{"TIMESTAMP", "CHAR_TO_TIMESTAMP('yyyy-MM-dd',T)"},
		{"DOUBLE", "AVG(C#)", "GROUP BY T, FLOOR(S.ROWTIME TO MINUTE)"},
		{"DOUBLE", "MAX(C#) OVER W", "WINDOW W AS (PARTITION BY T ROWS 5 PRECEDING)"},
		{"DOUBLE", "B.C#", "JOIN S OVER (ROWS 5 PRECEDING) AS B ON S.T = B.T"},
	} {
		code, catalog := wideCode(c[0], c[1], c[2])
		var reserved int64
		before := reachableBytes()
		program, err := Compile(code, Metered(catalog, func(total int64) bool {
			reserved = total
			return true
		}))
		if err != nil {
			t.Errorf("%q: %v", c, err)
			continue
		}
		instance := program.New(Limits{})
		held := reachableBytes() - before - instance.StateBytes()
		t.Logf("%q holds %d KiB, and %d are reserved", c, held>>10, reserved>>10)
		if held > reserved {
			t.Errorf("%q holds more than is reserved", c)
		}
		runtime.KeepAlive(program)
		runtime.KeepAlive(instance)
	}
}

func TestCompilationStopsWhenMemoryIsRefused(t *testing.T) {
	code, catalog := wideCode("DOUBLE", "*", "")
	refusals := 0
	_, err := Compile(code, Metered(catalog, func(total int64) bool {
		if total > 1<<19 {
			refusals++
		}
		return refusals == 0
	}))
	if !errors.Is(err, ErrNoMemory) || refusals != 1 {
		t.Errorf("after %d refusals: %v", refusals, err)
	}
}
