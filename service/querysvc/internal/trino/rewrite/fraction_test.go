package rewrite

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/fraction"
)

var targetColumns = []fraction.Column{{Name: "ratio", Type: "double"}, {Name: "price", Type: "decimal(38,2)"}}

// In fractionCases, ~ follows each literal that must become a double.
var fractionCases = []string{
	"SELECT a * 1.0~ / b, .5~, 1.~, -0.0~, DECIMAL '1.0', '1.0', CAST(1.10~ AS varchar), avg(if(a > 0.5, 1.0~, 0.0~))",
	"SELECT a = 1.5, a IN (1.5, -2.5), a BETWEEN 1.5 AND 2.5, CASE a WHEN 1.5 THEN 2.5~ END, nullif(a, 1.5), 0.1~ + 0.2~ = 0.3",
	"SELECT coalesce(a, 0.0) < 1.5, a IN (VALUES 1.5), a > ALL (SELECT 1.5), (a, b) = (1.5, 2.5), contains(ARRAY[1.5], a)",
	"SELECT CAST(1.10 AS decimal), CAST(1.0~ / 3 AS decimal(9, 4)), CAST(ROW(1.10, 1.10~) AS ROW(a decimal, b varchar))",
	"SELECT sum(a) OVER (ORDER BY a RANGE 0.1 PRECEDING) FROM t TABLESAMPLE BERNOULLI (12.5~)",
	"WITH w(x, y) AS (VALUES (1.5, 2.5~)) SELECT a / y FROM t, w WHERE a IN (x, w.y)",
	"SELECT * FROM (SELECT 1.5~ AS x) WHERE x > a",
	"SELECT (SELECT 1 / x) FROM (SELECT 1.5~ AS x) WHERE x > a",
	"SELECT 1 / x FROM (SELECT * FROM t UNION SELECT 1.5~) WHERE x > a",
	"SELECT y FROM UNNEST(ARRAY[ROW(1.5~, 1)]) u(x, y) WHERE x > a",
	"SELECT 1 FROM t JOIN (VALUES 1.5) u(a) USING (a)",
	"WITH RECURSIVE w(x) AS (SELECT 1.0~ UNION ALL SELECT x / 2 FROM w) SELECT 1 FROM w WHERE x > 0.1",
	"SELECT coalesce(a, 0.0~) FROM t WHERE coalesce(a, 0.0) > 1 GROUP BY 1 HAVING coalesce(t.A, 0.0~) > 0.0",
	"INSERT INTO t VALUES (1.5~, 1.5), (2.5~, -2.5)",
	"INSERT INTO t (price) VALUES 1.5, 2.5",
	"INSERT INTO t (PRICE, ratio) SELECT sum(a * 1.5), 1.5~ UNION ALL SELECT 2.5, 2.5~",
	"INSERT INTO t SELECT 1, a * 1.0~ / b",
	"INSERT INTO t SELECT *, 1.5 FROM u",
	"INSERT INTO t SELECT u.* FROM (VALUES (1.5~, 1.5)) u",
	"INSERT INTO t SELECT 1 / x, x FROM (VALUES 3.0~) u(x)",
	"INSERT INTO t SELECT 1, coalesce(a, 0.0) FROM u GROUP BY coalesce(a, 0.0)",
	"INSERT INTO t SELECT 1, sum(coalesce(a, 0.0)) FROM u GROUP BY b HAVING sum(coalesce(a, 0.0)) > 0",
	"INSERT INTO t SELECT 1, v FROM (SELECT a + 0.01 AS v FROM u) WHERE v > 0",
	"INSERT INTO t SELECT 1, CAST(a + 0.01 AS decimal(38, 2)) FROM u",
	"INSERT INTO t SELECT lag(a, 1, 0.0~) OVER (), lag(a, 1, 0.0) OVER () FROM u",
	"UPDATE t SET price = price + 0.01, ratio = 0.5~ WHERE price > 1.5",
	"DELETE FROM t WHERE price = 1.5 OR a / 2.0~ > 1",
	"MERGE INTO t USING (VALUES (1.5~, 2.5)) s(r, p) ON price = p WHEN MATCHED THEN UPDATE SET price = 3.5 WHEN NOT MATCHED THEN INSERT VALUES (s.r, s.p)",
}

func TestFractionTypes(t *testing.T) {
	plain := strings.NewReplacer(" ", "", `"c"."d".`, "", `"`, "", "c.d.target", "t", "e0", "~")
	for _, want := range fractionCases {
		text, err := run(strings.ReplaceAll(want, "~", ""))
		if err != nil {
			t.Errorf("%s: %v", want, err)
		} else if plain.Replace(text.SQL) != plain.Replace(want) {
			t.Errorf(" got %s\nwant %s", text.SQL, want)
		}
	}
}

func TestFractionsInParameters(t *testing.T) {
	text, err := run("SELECT 1 / ?, a = ?, ?", "-3.0", "3.0", "ARRAY[1_0.5]")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.ReplaceAll(text.SQL, " ", ""), "SELECT1/(-3.0e0),a=(3.0),(ARRAY[10.5e0])"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFractionRejections(t *testing.T) {
	for sql, want := range map[string]string{
		"INSERT INTO t SELECT 1 / x, x FROM (VALUES 12345678901234567890.12) u(x)":        "would lose digits",
		"INSERT INTO t (price) VALUES 1.0 / 3, 1, 12345678901234567890.12":                "would lose digits",
		strings.Repeat("SELECT *, * FROM (", 60) + "SELECT 1.0" + strings.Repeat(")", 60): "too many columns",
	} {
		if _, err := run(sql); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.100s: got %v, want %s", sql, err, want)
		}
	}
}
