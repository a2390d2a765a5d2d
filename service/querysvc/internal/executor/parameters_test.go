//go:build integration

package executor

import "testing"

func TestParameterHidesNoExpressionInAType(t *testing.T) {
	f := withDuckDB(t)
	for _, text := range []string{
		"CAST(NULL AS STRUCT(`'` int)) IS NULL AND 41 + 1 = 42 OR NULL = CAST(NULL AS STRUCT(`'` int))",
		"CAST(NULL AS STRUCT(`(` int)) IS NULL OR NULL = CAST(NULL AS STRUCT(`)` int))",
		"CAST('(' AS ENUM($€$($€$)) || (41 + 1) || CAST(')' AS ENUM($€$)$€$))",
		"CAST(1 AS DECIMAL((SELECT 5), 1))",
		`VARCHAR e'\''`,
	} {
		req := f.request("SELECT ? AS v")
		req.Parameters = []string{text}
		f.expect(t, req, "v\n"+text+"\n")
	}
	req := f.request("SELECT ? AS a, ? AS b, ? AS c")
	req.Parameters = []string{"CAST('1' AS decimal(3, 1))", `CAST(NULL AS ROW("x y" int[]))`, "CAST(NULL AS timestamp with time zone)"}
	f.expect(t, req, "a:decimal|b:row|c:timestamp with time zone\n1.0|NULL|NULL\n")
}
