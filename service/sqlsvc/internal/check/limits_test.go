package check_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// chain repeats a template, with # replaced by 1 to n, and ^ by the number before.
func chain(template string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.NewReplacer("#", fmt.Sprint(i+1), "^", fmt.Sprint(i)).Replace(template))
	}
	return b.String()
}

func TestExpansionLimits(t *testing.T) {
	const twice = "CREATE FUNCTION f0(x INT) RETURNS INT RETURN x + x;"
	nest := func(before, inner, after string, n int) string { return chain(before, n) + inner + chain(after, n) }
	for _, c := range []struct{ name, code, want string }{
		{"doubling functions", twice + chain("CREATE FUNCTION f#(x INT) RETURNS INT RETURN f^(f^(x));", 60), "more than 50000 terms"},
		{"many large calls", twice + chain("CREATE FUNCTION g#(x INT) RETURNS INT RETURN "+nest("f0(", "x", ")", 13)+";", 100), "more than 500000 terms"},
		{"doubling stars", nest("SELECT *, * FROM (", "SELECT * FROM s", ")", 60), "more than 2000 columns"},
		{"doubling WITH", "WITH w0 AS (SELECT v FROM s)" + chain(", w# AS (SELECT v FROM w^ UNION ALL SELECT v FROM w^)", 60) + " SELECT v FROM w60", "more than 2000 sources"},
		{"doubling CASE", "SELECT " + nest("CASE v WHEN 1, 2 THEN ", "v", " END", 60) + " FROM s", "more than 50000 terms"},
		{"doubling sub-queries", "SELECT " + nest("TRUE IN (SELECT ", "TRUE", " FROM s GROUP BY ROWTIME)", 60) + " FROM s", "IN and EXISTS can only read"},
		{"repeated alias", "SELECT k || '" + strings.Repeat("x", 60_000) + "' AS a FROM s GROUP BY ROWTIME" + chain(", a", 1000), "more than 500000 terms"},
		{"deep WITH", "WITH w0 AS (SELECT v FROM s)" + chain(", w# AS (SELECT v FROM w^)", 300) + " SELECT v FROM w300", "nested more than 200"},
		{"many keys", "SELECT v IN (v" + chain(",v", 30_000) + ") FROM s GROUP BY ROWTIME" + chain(", k", 1900) + ", v", "too complex"},
		{"padding", "SELECT v IN (1" + chain(", CHAR_LENGTH(CAST(k AS CHAR(65000)))", 2500) + ") FROM s", "more than 500000 terms"},
		{"long chain", "SELECT v" + chain("+v", 5000) + " FROM s", "more than 1000 operators deep"},
		{"many joins", "SELECT 1 FROM s" + chain(", r r#", 5000), "more than 64 sources"},
		{"many overloads", overloads(40), "more than 32 overloads"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := compile(c.code); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
	// Merging these projections, or the functions of time that they compute, would double 100 times.
	script := mustCompile(t, nest("SELECT t + t AS t FROM (", "SELECT UNIX_TIMESTAMP(ROWTIME) AS t FROM s", ")", 100)+" ORDER BY t")
	if size := len(describe(script)); size > 20_000 {
		t.Errorf("the plan has %d bytes", size)
	}
}

func overloads(n int) (code string) {
	for i := range n {
		code += "CREATE FUNCTION f(a INT" + chain(", p# INT", i+1) + ") RETURNS INT RETURN 1;"
	}
	return code
}

// The limits must admit the largest schema on the largest number of inputs that the API allows.
func TestLargestInput(t *testing.T) {
	c := check.Catalog{Inputs: strings.Fields(chain("S# ", 64))}
	for name := range strings.FieldsSeq(chain("C# ", 1000)) {
		c.Columns = append(c.Columns, value.Column{Name: name, Type: integer})
	}
	code := "CREATE STREAM o (c0 INT" + chain(", c# INT", 999) + ");" + chain("CREATE PUMP p# AS INSERT INTO o SELECT * FROM s#;", 64)
	if _, err := check.Script(code, c); err != nil {
		t.Error(err)
	}
}
