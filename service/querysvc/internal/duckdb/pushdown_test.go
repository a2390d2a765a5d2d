//go:build integration

package duckdb

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func describeConjuncts(q *Query) string {
	var tables []string
	for _, table := range q.Tables {
		text := table.Name
		for _, c := range table.Conjuncts {
			text += " " + strings.Join(c.Columns, ",") + c.Op + strings.Join(c.Values, ",")
		}
		tables = append(tables, text)
	}
	return strings.Join(tables, "; ")
}

func TestConjuncts(t *testing.T) {
	s := open(t, Config{})
	for sql, want := range map[string]string{
		"from t where T.D = 'x' and 1 < a and lower(d) = e":                        "t d='x' a>1 d,e",
		"from t where d between 1 and 2 and (e = 1 or e in (2, 3))":                "t d>=1 d<=2 e=1,2,3",
		"from t where d > random() and d in (from u where e = 1)":                  "t; u e=1",
		"from t where d >= date_format(date_add('day', -1, now()), '%Y') or false": "t d",
		"from t left join u on t.d = 1 and u.d = 2 where u.e is null":              "t; u d=2",
		"from t full join u on t.d = 1 where u.d = 2":                              "t; u d=2",
		"from t join u using (d) where d = 1":                                      "t d=1; u",
		"from t anti join u on true where d = 1":                                   "t d=1; u",
		"from t asof join u on t.a >= u.a where u.d = 1":                           "t; u",
		"from t x(d) where d = 1":                                                  "t",
		"from t, unnest(l) x(n) where d = 1":                                       "t d=1",
		"from (select d e, count(*) n from t group by 1) where e = 1 and n = 2":    "t d=1",
		"with c as (from t) from c where c.d = 1":                                  "t d=1",
		"with c as (from t) from c, c x where c.d = 1":                             "t",
		"with c(d) as (from t) from c where d = 1":                                 "t",
		"with a as (from b), b as (from a) from b, d.a":                            "b; a",
		"from (with c as (select 1) from c), c":                                    "c",
	} {
		if q, err := s.Parse(t.Context(), sql, nil); err != nil {
			t.Errorf("%s: %v", sql, err)
		} else if got := describeConjuncts(q); got != want {
			t.Errorf("%s\ngot %q, want %q", sql, got, want)
		}
	}
	q, err := s.Parse(t.Context(), "from v where e between ? and 2", []string{"1"})
	must(t, err)
	view, err := s.ParseView(t.Context(), "select d as e from t", q.Tables[0].Conjuncts)
	must(t, err)
	if got := describeConjuncts(view); got != "t d>=1 d<=2" {
		t.Errorf("through a view: %s", got)
	}
}

// Removing the rows that fail a table's conjuncts must never change a result.
func TestPruningKeepsResults(t *testing.T) {
	const table = "FROM (VALUES (1, 1), (1, 2), (2, 3), (3, NULL), (NULL, 1), (4, 2)) v(a, d)"
	s, random := open(t, Config{}), rand.New(rand.NewPCG(1, 2))
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	source := func() string {
		return pick("t", "t", "t", "c", "(from t)", "(select a d, d a from t)", "(from t order by a, d limit 3)",
			"(select * replace (d + 1 as d) from t)", "(select d, count(*) over () a from t)", "(select distinct on (a) * from t order by a, d)",
			"(select d, sum(a) a from t group by rollup (d))", "(select d, sum(a) a from t group by d)", "(select a d, * from t)",
			"(select p.a, q.d from t p left join t q on p.a = q.d)", "(from t qualify rank() over (order by d) = 1)")
	}
	filter := func() string {
		return fmt.Sprintf(pick("%s = 2", "%s is null", "coalesce(%s, 1) = 1", "%s between 2 and 3", "%s not in (1, 3)", "%s is distinct from 2",
			"%s / 2 = 1", "(%s = 1 or x.a = 2)", "greatest(%s, 2) = 2", "cast(%s as varchar) like '1%%'"), pick("x.d", "y.d"))
	}
	applied := 0
	for range testenv.Size(60, 1500) {
		sql := fmt.Sprintf("with c as (from t) select x.a, x.d, y.a, y.d from %s x %s join %s y on x.a = y.a and %s where %s order by all",
			source(), pick("inner", "left", "right", "full"), source(), pick("true", filter()), filter())
		q, err := s.Parse(t.Context(), sql, nil)
		must(t, err)
		tables := slices.Repeat([]Relation{{SQL: table + " WHERE true"}}, len(q.Tables))
		var whole, pruned result
		must(t, s.Run(t.Context(), q.Bind(tables), &whole))
		for i, ref := range q.Tables {
			for _, c := range ref.Conjuncts {
				tables[i].SQL += " AND (" + c.SQL + ")"
				applied++
			}
		}
		must(t, s.Run(t.Context(), q.Bind(tables), &pruned))
		if !slices.Equal(whole.rows, pruned.rows) {
			t.Errorf("%s\npruned by %s: %q, want %q", sql, describeConjuncts(q), pruned.rows, whole.rows)
		}
	}
	if applied < 10 {
		t.Errorf("only %d conjuncts were tested", applied)
	}
}
