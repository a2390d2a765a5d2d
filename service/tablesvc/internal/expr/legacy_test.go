package expr

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

func legacy(name, operator string, values ...string) []LegacyCondition {
	c := LegacyCondition{Name: name, Operator: operator}
	for _, v := range values {
		c.List = append(c.List, wire(v))
	}
	return []LegacyCondition{c}
}

func TestLegacyConditionsAgreeWithExpressions(t *testing.T) {
	for source, r := range map[string]Request{
		"a = :1":                  {Expected: []LegacyCondition{{Name: "a", Value: wire("1")}}},
		"a = :2":                  {Expected: []LegacyCondition{{Name: "a", Value: wire("2"), Exists: new(true)}}},
		"a <> :2":                 {Expected: []LegacyCondition{{Name: "a", Value: wire("2"), Operator: "NE"}}},
		"attribute_not_exists(a)": {Expected: []LegacyCondition{{Name: "a", Exists: new(false)}}},
		"attribute_exists(a)":     {Expected: legacy("a", "NOT_NULL")},
		"a <= :2 AND a >= :2":     {ScanFilter: slices.Concat(legacy("a", "LE", "2"), legacy("a", "GE", "2"))},
		"a < :2 OR a > :2":        {QueryFilter: slices.Concat(legacy("a", "LT", "2"), legacy("a", "GT", "2")), ConditionalOperator: "OR"},
		"a BETWEEN :1 AND :2":     {ScanFilter: legacy("a", "BETWEEN", "1", "2")},
		"a IN (:1, :10)":          {ScanFilter: legacy("a", "IN", "1", "10")},
		"begins_with(a, :a)":      {ScanFilter: legacy("a", "BEGINS_WITH", `"a"`)},
		"contains(a, :1)":         {ScanFilter: legacy("a", "CONTAINS", "1")},

		"attribute_exists(a) AND NOT contains(a, :a)": {Expected: legacy("a", "NOT_CONTAINS", `"a"`)},
	} {
		got, want := must(Compile(&r)), must(compile("Condition", source)).Condition
		for _, f := range slices.Concat(sample, operands, attr.Item{{}}) {
			if it := sample.With("a", f.Value); (got.Condition.Match(it) && got.Filter.Match(it)) != want.Match(it) {
				t.Errorf("%s differs for %s", source, f.Value)
			}
		}
	}
}

func TestLegacyUpdatesProjectionsAndKeys(t *testing.T) {
	deletions := []LegacyUpdate{{"q", "DELETE", nil}, {"s", "DELETE", nil}, {"ns", "DELETE", wire(`{"NS": ["1"]}`)}}
	c := must(Compile(&Request{
		AttributeUpdates: append(deletions, []LegacyUpdate{{"m.x", "ADD", wire("1")}, {"l", "ADD", wire("[3]")}, {"status", "", wire("1")}}...),
		AttributesToGet:  []string{"n", "m.x"},
		KeyConditions:    slices.Concat(legacy("r", "GT", "1"), legacy("h", "EQ", "5")),
	}))
	want := sampleWith(`{"s": "gone", "ns": "gone", "m.x": 11, "l": [0, 1, {"x": 1, "y": 2}, 3], "status": 1}`)
	if got := must(c.Update.Apply(sample)); !got.Equal(want) {
		t.Errorf("updated to %s", got)
	}
	_, err := c.Update.Apply(item(`{"l": 1}`))
	wantError(t, "a list added to a number", err, "Type mismatch for attribute to update")
	if !c.Update.CreatesItem() || must(Compile(&Request{AttributeUpdates: deletions})).Update.CreatesItem() {
		t.Error("an update must create the item unless it only deletes")
	}
	if got := c.Projection.Apply(sample); !got.Equal(item(`{"n": 2, "m.x": 10}`)) {
		t.Errorf("projected to %s", got)
	}
	if r := must(c.Key.Bind(KeyAttribute{"h", attr.N}, KeyAttribute{"r", attr.N})); r.Hash != attr.Int(5) || r.Contains(attr.Int(1)) || !r.Contains(attr.Int(2)) {
		t.Errorf("range %v", r)
	}
}

func TestBadLegacyParameters(t *testing.T) {
	one := wire("1")
	for want, r := range map[string]Request{
		"Exists is null":                      {Expected: legacy("a", "")},
		"Exists is true":                      {Expected: []LegacyCondition{{Name: "a", Exists: new(true)}}},
		"Exists is false":                     {Expected: []LegacyCondition{{Name: "a", Exists: new(false), Value: one}}},
		"Exists and ComparisonOperator":       {Expected: []LegacyCondition{{Name: "a", Exists: new(true), Operator: "NULL"}}},
		"Value and AttributeValueList":        {Expected: []LegacyCondition{{Name: "a", Value: one, List: [][]byte{one}}}},
		"only be used with a Comparison":      {Expected: legacy("a", "", "1")},
		"used with ComparisonOperator: EQ":    {Expected: legacy("a", "EQ")},
		"Invalid comparison operator":         {ScanFilter: legacy("a", "LIKE")},
		"argument(s) for the IN":              {ScanFilter: legacy("a", "IN")},
		"argument(s) for the BETWEEN":         {ScanFilter: legacy("a", "BETWEEN", "1")},
		"LT is not valid for L":               {ScanFilter: legacy("a", "LT", "[]")},
		"must be of same type":                {ScanFilter: legacy("a", "BETWEEN", "1", `"a"`)},
		"lower bound is greater":              {ScanFilter: legacy("a", "BETWEEN", "10", "2")},
		"at most 2048":                        {ScanFilter: slices.Repeat(legacy("a", "EQ", "1"), 1025)},
		"without Filter or Expected":          {ConditionalOperator: "OR"},
		"not an indexable operation":          {KeyConditions: legacy("a", "NOT_CONTAINS", "1")},
		"length 1 or 2":                       {KeyConditions: []LegacyCondition{}},
		"Duplicate value in attribute name":   {AttributesToGet: []string{"a", "a"}},
		"Empty attribute name":                {AttributeUpdates: []LegacyUpdate{{"", "PUT", one}}},
		"Only DELETE action":                  {AttributeUpdates: []LegacyUpdate{{"a", "PUT", nil}}},
		"value is not supported for the type": {AttributeUpdates: []LegacyUpdate{{"a", "DELETE", one}}},
		"ADD action is not supported":         {AttributeUpdates: []LegacyUpdate{{"a", "ADD", wire("true")}}},
	} {
		_, err := Compile(&r)
		wantError(t, "request", err, want)
	}
}
