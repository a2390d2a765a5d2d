package syntax

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var layout = regexp.MustCompile(`"(Line|Column)":\d+|"Spelling":"[^"]*"`)

// shape returns a query's tree without positions and spellings.
func shape(t *testing.T, code string) string {
	t.Helper()
	query, err := ParseQuery(code)
	if err != nil {
		t.Fatalf("%s: %v", code, err)
	}
	tree, err := json.Marshal(query)
	if err != nil {
		t.Fatal(err)
	}
	return layout.ReplaceAllString(string(tree), "")
}

var equivalentItems = [][2]string{
	{"a OR b AND NOT c", "a OR (b AND (NOT c))"},
	{"NOT a = b IS NULL", "NOT ((a = b) IS NULL)"},
	{"a - b - c || d", "((a - b) - c) || d"},
	{"-a * b + c / d / e < f", "(((-a) * b) + ((c / d) / e)) < f"},
	{"a NOT BETWEEN b + 1 AND c AND d", "(NOT (a BETWEEN ASYMMETRIC (b + 1) AND c)) AND d"},
	{"a NOT LIKE b || c ESCAPE d", "NOT (a LIKE (b || c) ESCAPE d)"},
	{"a NOT SIMILAR TO b", "NOT (a SIMILAR TO b)"},
	{"a IS NOT DISTINCT FROM b + 1", "NOT (a IS DISTINCT FROM (b + 1))"},
	{"a NOT IN (1, 2)", "NOT (a IN (1, 2))"},
	{"PERIOD (a, b) STRICTLY PRECEDES PERIOD (c, d)", "(a, b) STRICTLY PRECEDES (c, d)"},
	{"CASE a WHEN 1, 2 THEN b END", "CASE a WHEN 1 THEN b WHEN 2 THEN b END"},
	{"FLOOR((a - b) SECOND / 20 TO SECOND)", "FLOOR((((a - b) SECOND) / 20) TO SECOND)"},
	{"FLOOR(a - INTERVAL '1' HOUR TO MINUTE)", "FLOOR((a - INTERVAL '1' HOUR) TO MINUTE)"},
	{"CEIL((a - b) HOUR TO SECOND TO MINUTE)", "CEIL(((a - b) HOUR TO SECOND) TO MINUTE)"},
	{"(a - b) seconds", "a - b AS seconds"},
	{"INTERVAL -'120' SECOND(3, 1)", "-INTERVAL 120 SECONDS"},
	{"SUBSTRING(a FROM 1 FOR 2)", "SUBSTRING(a, 1, 2)"},
	{"TRIM(FROM a)", "TRIM(a)"},
	{"LAG(a IGNORE NULLS) OVER w", "LAG(ALL a) IGNORE NULLS OVER (w)"},
	{"NTH_VALUE(a, 2) FROM FIRST RESPECT NULLS OVER w", "NTH_VALUE(a, 2) OVER w"},
	{"SUM(a) OVER (PARTITION BY (b, c) ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)", "SUM(a) OVER (PARTITION BY b, c ROWS 1 PRECEDING)"},
	{`u&'\0009\\\+01F600\D83D\DE00'`, "'\t\\😀😀'"},
	{`U&'!0027\' UESCAPE '!'`, `'''\'`},
	{"'a'\n'b'", "'ab'"},
	{"x'0a'", "X'0A'"},
	{"s . a -- one\r+ /* two */ b // three\n", "S.A+B"},
	{"\u00a0\uFEFFé", "É"},
	{`STREAM"a"b`, `ALL "a" AS b`},
	{"first last, index temp, event source, location shard_id, unit timestamp", "first AS last, index AS temp, event AS source, location AS shard_id, unit AS timestamp"},
}

func TestEquivalentForms(t *testing.T) {
	item := func(text string) string { return shape(t, "SELECT "+text+" FROM s") }
	for _, pair := range equivalentItems {
		if a, b := item(pair[0]), item(pair[1]); a != b {
			t.Errorf("%q differs from %q:\n%s\n%s", pair[0], pair[1], a, b)
		}
	}
	if item("a - b - c") == item("a - (b - c)") {
		t.Error("the comparison ignores structure")
	}
	for _, pair := range [][2]string{
		{"a, b JOIN c ON x", "a CROSS JOIN (b INNER JOIN c ON x);"},
		{"a LEFT JOIN b USING (k) FULL JOIN c ON x", "(a LEFT OUTER JOIN b USING (k)) FULL OUTER JOIN c ON x"},
		{"a OVER w AS b", "a b OVER w"},
		{"((SELECT x FROM a) t JOIN b ON x)", "(SELECT x FROM a) t JOIN b ON x"},
		{"(WITH w (y) AS (SELECT x FROM a) SELECT y FROM w), w", "(SELECT y FROM (SELECT x FROM a) AS w (y)), w"},
		{"a; /* \n", "a"},
		{"last", "(last)"},
	} {
		if shape(t, "SELECT f(x) FROM "+pair[0]) != shape(t, "SELECT f(x) FROM "+pair[1]) {
			t.Errorf("%q differs from %q", pair[0], pair[1])
		}
	}
}

func TestErrorPositions(t *testing.T) {
	const want = "From line 3, column 9 to line 3, column 14: expected a type such as INTEGER, DOUBLE, VARCHAR(n) or TIMESTAMP, found STRING"
	for _, newline := range []string{"\n", "\r\n", "\r"} {
		_, err := ParseScript("/* a" + newline + "b */ CREATE STREAM s" + newline + "\t(\"äö😀\" string)")
		if err == nil || err.Error() != want {
			t.Errorf("with %q: %v", newline, err)
		}
	}
}

func TestParseType(t *testing.T) {
	for text, want := range map[string]string{
		"int": "INTEGER", "FLOAT": "DOUBLE", "double precision": "DOUBLE", "TIMESTAMP(3)": "TIMESTAMP",
		"DEC": "DECIMAL(18,0)", "numeric (19, 4)": "DECIMAL(19,4)", "DECIMAL(5)": "DECIMAL(5,0)",
		"CHARACTER": "CHAR(1)", "CHAR VARYING(3)": "VARCHAR(3)", "BINARY VARYING(2)": "VARBINARY(2)",
		"VARCHAR": "VARCHAR(65534)", "VARCHAR(65535)": "VARCHAR(65534)",
		"CHAR(0)":       "the length must be an integer from 1 to 65534",
		"DECIMAL(20)":   "the precision must be an integer from 1 to 19",
		"DECIMAL(2,3)":  "the scale must be an integer from 0 to 2",
		"INTERVAL HOUR": "a column cannot be an INTERVAL; store it as a BIGINT",
		"INT(4)":        "expected the end of the type, found '('",
		"\xff":          "the code is not valid UTF-8",
	} {
		parsed, err := ParseType(text)
		got := parsed.String()
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("ParseType(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestOnlyReservedWordsAreKeywords(t *testing.T) {
	for word := range keywords {
		if !Reserved(strings.ToLower(word)) || !slices.Contains(Keywords(), word) {
			t.Errorf("%s cannot be a name, but is not listed as reserved", word)
		}
	}
	if Reserved("status") {
		t.Error("status is reserved")
	}
}

func TestQuerySources(t *testing.T) {
	const code = `-- comment
		with w AS (SELECT * FROM myOrders) SELECT * FROM w, TABLE(f(CURSOR(SELECT * FROM "a-b")))`
	names, err := QuerySources(code)
	if err != nil || len(names) != 2 || names[0].Spelling != "myOrders" || names[0].Text != "MYORDERS" || !names[1].Quoted {
		t.Errorf("QuerySources = %+v, %v", names, err)
	}
	for text, want := range map[string]bool{code: true, "(select '": true, "CREATE STREAM": false, "selection": false, "/*": false, "": false} {
		if IsQuery(text) != want {
			t.Errorf("IsQuery(%q) = %t", text, !want)
		}
	}
}

func TestLimits(t *testing.T) {
	for prefix, openers := range map[string][]string{
		"":               {"(", "SELECT * FROM (", "WITH w AS ("},
		"SELECT * FROM ": {"(", "(a JOIN "},
		"SELECT ":        {"(", "- ", "NOT ", "f(", "CASE ", "POSITION(", "a IN (", "f() OVER (ROWS "},
	} {
		for _, opener := range openers {
			if _, err := ParseQuery(prefix + strings.Repeat(opener, 2*MaxNesting)); err == nil || !strings.Contains(err.Error(), "nested more than 200") {
				t.Errorf("%s%s…: %v", prefix, opener, err)
			}
		}
	}
	for excess := range 2 {
		if _, err := ParseScript("--" + strings.Repeat("é", MaxCodeLength-2+excess)); (err != nil) != (excess > 0) {
			t.Errorf("code that is %d over the limit: %v", excess, err)
		}
		if _, err := ParseQuery("SELECT * FROM " + strings.Repeat("é", MaxNameLength+excess)); (err != nil) != (excess > 0) {
			t.Errorf("a name that is %d over the limit: %v", excess, err)
		}
	}
}

// FuzzParse checks that any text either parses or gets an error that is located inside it.
func FuzzParse(f *testing.F) {
	for _, pair := range equivalentItems {
		f.Add("SELECT " + pair[0] + " FROM s")
	}
	f.Add("CREATE STREAM s (a DECIMAL(3,1) NOT NULL); CREATE PUMP p AS INSERT INTO s (a) SELECT * FROM a OVER w JOIN b USING (k)")
	f.Add("CREATE OR REPLACE FUNCTION f(a INT) RETURNS CHAR(2) CONTAINS SQL RETURN CAST(a AS CHAR)")
	f.Fuzz(func(t *testing.T, code string) {
		_, scriptErr := ParseScript(code)
		_, queryErr := ParseQuery(code)
		if scriptErr == nil && IsQuery(code) || queryErr == nil && !IsQuery(code) {
			t.Errorf("IsQuery = %t; as a script: %v; as a query: %v", IsQuery(code), scriptErr, queryErr)
		}
		lines := strings.Split(strings.NewReplacer("\r\n", " \n", "\r", "\n").Replace(code), "\n")
		inside := func(p Pos) bool {
			return p.Line >= 1 && p.Line <= len(lines) && p.Column >= 1 && p.Column <= len(lines[p.Line-1])+1
		}
		for _, err := range []error{scriptErr, queryErr} {
			if located, ok := errors.AsType[*Error](err); err != nil && (!ok || !inside(located.From) || !inside(located.To)) {
				t.Errorf("misplaced error: %v", err)
			}
		}
	})
}
