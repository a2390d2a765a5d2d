package expr

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

func TestConditions(t *testing.T) {
	for want, sources := range map[bool][]string{
		true: {
			"n=:2", "n < :10", "n <= :2", "n >= :2", ":10 > n", "s > :a", "b > :byte", "z = :null", "ss = :ba", "ns = :ones", "m.l = :list",
			"n <> :a", "q <> :1", "q <> r", "l[2].y = n", "#dotted = :10", "n between :2 and :2", "n IN (q, :a, :2)",
			"attribute_exists (z)AND attribute_not_exists(l[3])", "attribute_type(ss, :SS)", "begins_with(s, :a)", "begins_with(b, :byte)",
			"contains(s, :b)", "contains(s, :empty)", "contains(ss, :a)", "contains(ns, :1)", "contains(l, :1)", "contains(b, :byte)",
			"size(s) = size(m)", "size(b) = size(ss)", "size(l) > n", "size(emoji) = :2",
			"n = :2 OR n = :1 AND n = :10", "NOT n = :2 OR n = :2", "\t((n) = (:2))\n", "((n = :2) AND (s > :a))",
		},
		false: {
			"n = :a", "n < :2", "n > :2", "n < :a", "n >= :a", "q = r", "q < :1", "n <> :2", "l >= m.l", "q IN (r)",
			"m.x BETWEEN :2 AND :10", "#dotted BETWEEN :1 AND :2", "attribute_exists(m[0])", "attribute_exists(l.x)", "attribute_exists(ss[0])",
			"attribute_type(s, :SS)", "begins_with(s, :b)", "begins_with(b, :empty)", "contains(m, :1)", "contains(n, :2)", "contains(ss, :ba)",
			"size(n) < :10", "size(q) < :10", "(n = :2 OR n = :1) AND n = :10", "NOT n = :1 AND n = :1",
		},
	} {
		for _, source := range sources {
			if must(compile("Condition", source)).Condition.Match(sample) != want {
				t.Errorf("%s is not %t", source, want)
			}
		}
	}
}

func TestUpdates(t *testing.T) {
	for source, changes := range map[string]string{
		"SET n = s, s = n": `{"n": "ab", "s": 2}`,
		"set q = (:tenth + :tenth) + :tenth, n = :1-n":                      `{"q": 0.3, "n": -1}`,
		"SET q = if_not_exists(q, :1) + if_not_exists(n, r)":                `{"q": 3}`,
		"SET q = list_append(if_not_exists(q, list_append(m.l, :list)), l)": `{"q": [1, 1, 0, 1, {"x": 1, "y": 2}]}`,
		"SET m.l[9] = :b, m.l[5] = :a, m.a = :2 REMOVE m.x":                 `{"m": {"a": 2, "l": [1, "a", "b"]}}`,
		"REMOVE l[0], l[1], l[3] SET l[2].x = :a, l[7] = :b":                `{"l": [{"x": "a", "y": 2}, "b"]}`,
		"remove q, m.q, #dotted":                                            `{"m.x": "gone"}`,
		"ADD n :1, q :1, ss :bc, r :ones":                                   `{"n": 3, "q": 1, "ss": {"SS": ["a", "b", "c"]}, "r": {"NS": ["1"]}}`,
		"DELETE ss :bc, ns :ones, q :ones":                                  `{"ss": {"SS": ["a"]}, "ns": "gone"}`,
	} {
		if got, err := must(compile("Update", source)).Update.Apply(sample); !got.Equal(sampleWith(changes)) {
			t.Errorf("%s gives %s, %v", source, got, err)
		}
	}
}

func TestFailedUpdates(t *testing.T) {
	old := sampleWith(`{"deep": ` + strings.Repeat("[", 31) + strings.Repeat("]", 31) + `}`)
	must(must(compile("Update", "SET m.x = deep")).Update.Apply(old))
	for want, sources := range map[string][]string{
		"does not exist in the item": {"SET n = q", "SET n = n + q", "SET q = :1, r = q", "SET l = list_append(q, l)"},
		"incorrect data type":        {"SET n = s + n", "SET l = list_append(l, m)", "ADD s :1", "ADD ns :ba", "DELETE ns :ba"},
		"invalid for update":         {"SET q.x = :1", "SET m[0] = :1", "SET l[5].x = :1", "REMOVE q.x", "ADD s.x :1"},
		"38 significant digits":      {"ADD n :huge"},
		"Number overflow":            {"SET n = :huge + :huge"},
		"Nesting Levels":             {"SET m.l[0] = deep"},
	} {
		for _, source := range sources {
			_, err := must(compile("Update", source)).Update.Apply(old)
			wantError(t, source, err, want)
		}
	}
}

func TestUpdateCanFillAnItemExactly(t *testing.T) {
	old := attr.Item{{Name: "s", Value: attr.String(strings.Repeat("x", attr.MaxItemSize-3))}}
	if it := must(must(compile("Update", "SET a = :a, b = s REMOVE s")).Update.Apply(old)); it.Size() != attr.MaxItemSize {
		t.Errorf("size %d", it.Size())
	}
	_, err := must(compile("Update", "SET aa = :a")).Update.Apply(old)
	wantError(t, "one more byte", err, "Item size to update")
}

func repeated(format string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(parts, ",")
}

func TestUpdatesStopBeforeTheyExpand(t *testing.T) {
	old := item(`{"l": ["` + strings.Repeat("x", 190_000) + `"], "m": {}, "n": 1, "maps": [{}` + strings.Repeat(",{}", 249) + `]}`)
	for _, r := range []Request{
		{Update: new("SET " + repeated("m.a%d=l", 400))},
		{Update: new("SET " + repeated("a%d=list_append(l,l)", 180))},
		{Update: new("SET l=" + strings.Repeat("list_append(list_append(l,l),", 130) + "l" + strings.Repeat(")", 130))},
		{Update: new("SET " + repeated("maps[%d].#n=n", 250)), Names: map[string]string{"#n": strings.Repeat("n", 65000)}},
	} {
		u := must(Compile(&r)).Update
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := u.Apply(old)
		runtime.ReadMemStats(&after)
		wantError(t, *r.Update, err, "Item size to update")
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 20*attr.MaxItemSize {
			t.Errorf("%.40s allocated %d bytes", *r.Update, allocated)
		}
	}
}

func TestProjections(t *testing.T) {
	for source, want := range map[string]string{
		"s,n , q":                   `{"n": 2, "s": "ab"}`,
		"l[2].y, l[9], l[0]":        `{"l": [0, {"y": 2}]}`,
		"l[2].y, l[2].x":            `{"l": [{"x": 1, "y": 2}]}`,
		"m.x, #dotted":              `{"m": {"x": 1}, "m.x": 10}`,
		"m.l[1], l[2].q, ss[0],n.x": `{}`,
	} {
		if p := must(compile("Projection", source)).Projection; p.Apply(sample) == nil || !p.Apply(sample).Equal(item(want)) || p.Apply(nil) != nil {
			t.Errorf("%s gives %s", source, p.Apply(sample))
		}
	}
}

func TestUpdatedAttributes(t *testing.T) {
	u := must(compile("Update", "SET m.x = n, q = :1, z = :null REMOVE s")).Update
	if got := u.Updated(sample); !got.Equal(item(`{"m": {"x": 1}, "s": "ab", "z": null}`)) {
		t.Errorf("UPDATED_OLD is %s", got)
	}
	if got := u.Updated(must(u.Apply(sample))); !got.Equal(item(`{"m": {"x": 2}, "q": 1, "z": null}`)) {
		t.Errorf("UPDATED_NEW is %s", got)
	}
}

func TestAttributesAreTopLevelNames(t *testing.T) {
	c := must(Compile(&Request{Update: new("SET a.x = y REMOVE b"), Filter: new("NOT size(c[0]) IN (d.x)"), Projection: new("e.x, e.y")}))
	if got := slices.Concat(c.Update.Attributes(), c.Filter.Attributes(), c.Projection.Attributes()); strings.Join(got, "") != "abcde" {
		t.Errorf("got %v", got)
	}
}

func TestKeyRangesSelectWhatFiltersSelect(t *testing.T) {
	var keys []attr.Value
	for _, key := range []string{"\x00", "\x00\x00", "\x00\x01", "\x00\xff", "\x01", "\x01\xff", "\x02", "\xff", "\xff\x00", "\xff\xff"} {
		keys = append(keys, attr.Binary(key))
	}
	for _, source := range []string{
		"h = :h", "h = :h AND r = :a", "h = :h AND r < :a", "h = :h AND r <= :a", "r > :a AND :h = h", "(h = :h) AND (r >= :a)",
		"h = :h AND :a < r", "h = :h AND :a >= r", "h = :h AND r BETWEEN :a AND :b", "h = :h AND begins_with(r, :a)",
	} {
		for i, a := range keys {
			values := attr.Item{}.With(":h", keys[1]).With(":a", a).With(":b", keys[min(i+2, len(keys)-1)])
			values = values.Pick(valuePlaceholder.FindAllString(source, -1)...)
			c := must(Compile(&Request{KeyCondition: &source, Filter: &source, Values: values.AppendJSON(nil)}))
			selected := must(c.Key.Bind(KeyAttribute{"h", attr.B}, KeyAttribute{"r", attr.B}))
			start, end := selected.Bounds(attr.AppendKey(make([]byte, 0, 64), selected.Hash))
			for _, h := range keys[:3] {
				for _, r := range keys {
					want := c.Filter.Match(attr.Item{}.With("h", h).With("r", r))
					for _, suffix := range []string{"", "\xff\xff"} {
						row := append(attr.AppendKey(attr.AppendKey(nil, h), r), suffix...)
						inBounds := bytes.Compare(start, row) <= 0 && bytes.Compare(row, end) < 0
						if inBounds != want || (h == selected.Hash && selected.Contains(r)) != want {
							t.Fatalf("%s with %s: row %x, want %t", source, values, row, want)
						}
					}
				}
			}
		}
	}
}

func BenchmarkConditionalUpdate(b *testing.B) {
	r := &Request{Condition: new("attribute_exists(s) AND n = :2"), Update: new("SET n = n + :1, s = :a"), Values: operands.Pick(":1", ":2", ":a").AppendJSON(nil)}
	b.ReportAllocs()
	for b.Loop() {
		if c := must(Compile(r)); c.Condition.Match(sample) {
			must(c.Update.Apply(sample))
		}
	}
}

// Each condition has hundreds of references to one attribute of the largest size.
func BenchmarkRepeatedReferences(b *testing.B) {
	var list attr.ListBuilder
	for range 400_000 {
		list.Append(attr.String(""))
	}
	it := attr.Item{}.With("a", list.Value())
	in := func(operand string) []string {
		return slices.Repeat([]string{":1 IN (" + strings.Repeat(operand+",", 97) + operand + ")"}, 4)
	}
	for name, terms := range map[string][]string{
		"element": in("a[399999]"), "size": in("size(a)")[:2], "contains": slices.Repeat([]string{"contains(a, :1)"}, 150),
	} {
		c := must(compile("Condition", strings.Join(terms, " OR "))).Condition
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if c.Match(it) {
					b.Fatal("the condition holds")
				}
			}
		})
	}
}
