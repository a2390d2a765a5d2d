package expr

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

var badExpressions = []struct{ kind, source, want string }{
	{"Condition", "", "Invalid ConditionExpression: The expression can not be empty;"},
	{"Condition", "  ", `token: "<EOF>", near: "  "`},
	{"Condition", "n =", `token: "<EOF>", near: "="`},
	{"Condition", "(n)", `token: "<EOF>"`},
	{"Condition", "(n = :1 AND s)", `token: ")"`},
	{"Condition", "(NOT s)", `token: ")"`},
	{"Condition", "status = :undefined or and x y", `token: "and", near: "or and x"`},
	{"Condition", "n = é", `token: "é"`},
	{"Condition", "_n = :1", `token: "_"`},
	{"Condition", "l[00] = :1", `token: "0", near: "00]"`},
	{"Condition", "l[99999999999999999999] = :1", "List index is not within"},
	{"Condition", "m.Status = :1", "reserved keyword: Status"},
	{"Condition", "#q = :1", "not defined; attribute name: #q"},
	{"Condition", "n = :q", "not defined; attribute value: :q"},
	{"Condition", "((n = :1))", "redundant parentheses"},
	{"Condition", "SIZE(s) = :1", "Invalid function name; function: SIZE"},
	{"Condition", "size(s)", "used this way in an expression; function: size"},
	{"Condition", "t = attribute_exists(s)", "used this way"},
	{"Condition", "(n = :1) = t", "used this way"},
	{"Condition", "if_not_exists(n, :1) = :1", "not allowed in a condition expression"},
	{"Condition", "contains(s)", "number of operands: 1"},
	{"Condition", "attribute_exists(:1)", "requires a document path"},
	{"Condition", "contains(l[0], l[0])", "first operand: [l, [0]]"},
	{"Condition", "begins_with(s, :1)", "begins_with, operand type: N"},
	{"Condition", "n < :list", "<, operand type: L"},
	{"Condition", "size(size(s)) = :1", "size, operand type: N"},
	{"Condition", "attribute_type(s, :a)", "Invalid attribute type name found; type: a"},
	{"Condition", "attribute_type(s, n)", "requires an expression attribute value"},
	{"Condition", "n BETWEEN :10 AND :2", "greater than or equal to lower bound; lower bound operand: AttributeValue: {N:10}"},
	{"Condition", "n BETWEEN :1 AND :byte", "same data type"},
	{"Update", "INVALID SYNTAX HERE", `Invalid UpdateExpression: Syntax error; token: "INVALID", near: "INVALID SYNTAX"`},
	{"Update", "SET n = n + n + n", `token: "+"`},
	{"Update", "ADD n s", `token: "s"`},
	{"Update", "SET n = :1 REMOVE q set s = :1", `The "SET" section can only be used once`},
	{"Update", "SET n = size(s)", "not allowed in an update expression"},
	{"Update", "SET n = n + :a", "+, operand type: S"},
	{"Update", "SET l = list_append(l, :1)", "list_append, operand type: N"},
	{"Update", "ADD l :list", "ADD, operand type: LIST"},
	{"Update", "DELETE n :1", "DELETE, operand type: NUMBER"},
	{"Update", "SET m.x = :1 REMOVE m", "path one: [m, x], path two: [m]"},
	{"Projection", "!!! INVALID", `Invalid ProjectionExpression: Syntax error; token: "!", near: "!!"`},
	{"Projection", "n, n", "overlap"},
	{"Projection", "m, m.x", "overlap"},
	{"Projection", "m[0], m.x", "conflict"},
	{"Key", "h = :a OR r = :1", "Invalid operator used in KeyConditionExpression: OR"},
	{"Key", "h <> :a", "Invalid operator used in KeyConditionExpression: <>"},
	{"Key", "h = :a AND r > :1 AND r < :2", "one condition per key"},
	{"Key", "h = :a AND r = :1 AND q = :1", "length 1 or 2"},
	{"Key", "h.x = :a", "nested attributes"},
	{"Key", "size(h) = :1", "nested operations"},
	{"Key", "h = r", "Multiple attribute names"},
	{"Key", ":a = :b", "No key attribute"},
	{"Key", "begins_with(:a, h)", "first operand"},
	{"Key", "r = :1", "missed key schema element: h"},
	{"Key", "h = :a AND q = :1", "missed key schema element: r"},
	{"Key", "h > :a", "not supported"},
	{"Key", "h = :a AND r = :a", "does not match schema type"},
	{"Key", "h = :empty", "empty string value. Key: h"},
}

func compileAndBind(kind, source string) (Compiled, error) {
	c, err := compile(kind, source)
	if err == nil && c.Key != nil {
		_, err = c.Key.Bind(KeyAttribute{"h", attr.S}, KeyAttribute{"r", attr.N})
	}
	return c, err
}

func TestBadExpressions(t *testing.T) {
	for _, c := range badExpressions {
		_, err := compileAndBind(c.kind, c.source)
		wantError(t, c.source, err, c.want)
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		kind, want string
		limit      int
		source     func(n int) string
	}{
		{"Projection", "Expression size", 4096, func(n int) string { return strings.Repeat("a", n) }},
		{"Projection", "nesting levels: 33", 32, func(n int) string { return "a" + strings.Repeat(".a", n-1) }},
		{"Condition", "number of operands: 101", 100, func(n int) string { return "n IN (" + repeated("a%d", n) + ")" }},
		{"Condition", "operator count: 301", 300, func(n int) string { return strings.Repeat("NOT ", n-3) + "a=b OR a=b" }},
		{"Update", "operator count: 301", 300, func(n int) string { return "SET " + repeated("a%d=n+n", n) }},
	} {
		must(compile(c.kind, c.source(c.limit)))
		_, err := compile(c.kind, c.source(c.limit+1))
		wantError(t, c.kind, err, c.want)
	}
	_, err := compile("Condition", strings.Repeat("(", maxExpressionBytes))
	wantError(t, "deepest recursion", err, "Syntax error")
}

func TestPlaceholdersSpanTheRequest(t *testing.T) {
	names, values := map[string]string{"#a": "status", "#b": "b"}, operands.Pick(":1", ":2").AppendJSON(nil)
	must(Compile(&Request{Update: new("SET #a = :1"), Condition: new("#b = :2"), Names: names, Values: values}))
	plain := new("a = b")
	for want, r := range map[string]Request{
		"Names unused in expressions: keys: {#a, #b}":          {Filter: plain, Names: names},
		"Values unused in expressions: keys: {:2}":             {Filter: new("a = :1"), Values: values},
		"Names can only be specified":                          {Names: names},
		"using expressions: FilterExpression is null":          {Operation: "Scan", Projection: new("a"), Values: values},
		"Names must not be empty":                              {Filter: plain, Names: map[string]string{}},
		"Values must not be empty":                             {Filter: plain, Values: []byte(`{}`)},
		`Syntax error; key: "#a-b"`:                            {Filter: plain, Names: map[string]string{"#a-b": "a"}},
		"size of key: 256":                                     {Filter: plain, Names: map[string]string{"#" + strings.Repeat("a", 255): "a"}},
		"Empty attribute name for key #a":                      {Filter: plain, Names: map[string]string{"#a": ""}},
		"numeric value: x for key :v":                          {Filter: plain, Values: []byte(`{":v":{"M":{"a":{"N":"x"}}}}`)},
		"{Expected} Expression parameters: {UpdateExpression}": {Update: new("REMOVE a"), Expected: []LegacyCondition{}},
	} {
		_, err := Compile(&r)
		wantError(t, "request", err, want)
	}
}

func FuzzExpressions(f *testing.F) {
	for _, c := range badExpressions {
		f.Add(c.source)
	}
	f.Add("SET l[2].x = if_not_exists(q, :1) - n, m.l = list_append(l, :list) REMOVE l[0] ADD ns :ones DELETE ss :bc")
	f.Add("NOT (size(s) IN (n, :1) OR contains(l, m.x)) AND #dotted BETWEEN :1 AND :10")
	f.Add("l[2].x, m.l[0], s")
	original := sample.String()
	f.Fuzz(func(t *testing.T, source string) {
		for _, kind := range []string{"Condition", "Update", "Projection", "Key"} {
			c, err := compileAndBind(kind, source)
			if err != nil {
				wantError(t, source, err, "")
				continue
			}
			if c.Condition != nil {
				negated, err := compile(kind, "NOT ("+source+")")
				if holds := c.Condition.Match(sample); err == nil && negated.Condition.Match(sample) == holds {
					t.Fatalf("%q and its negation are both %t", source, holds)
				}
			}
			updated, _ := c.Update.Apply(sample)
			for _, it := range []attr.Item{updated, c.Update.Updated(updated), c.Projection.Apply(sample)} {
				if _, err := attr.DecodeItem(it.Encode(nil)); err != nil || sample.String() != original {
					t.Fatalf("%q changed its input or produced an invalid item: %s", source, it)
				}
			}
		}
	})
}
