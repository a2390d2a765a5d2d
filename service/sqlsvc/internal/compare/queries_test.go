//go:build integration

package compare

import (
	"fmt"
	"strings"
)

// Each method here returns a streaming query and the batch query that defines its result. The
// batch query has an extra first column: the ROWTIME that the result row must have.

func (g *generator) interval() string {
	return fmt.Sprintf("INTERVAL '%d' SECOND", oneOf(g, 1, 2, 3, 7, 20))
}

func (g *generator) filter() fragment { return oneOf(g, both("TRUE"), g.boolean(1+g.IntN(2))) }

func (g *generator) key() fragment {
	return oneOf(g, g.column("K", "TAG", "OK"), both("MOD(s.I, 3)"), both("FLOOR(s.RATE / 4)"), both("UPPER(s.TAG)"))
}

func (g *generator) scalars(depth int) fragment {
	return list(4, func() fragment { return g.scalar(1 + g.IntN(depth)) })
}

func (g *generator) projection() fragment {
	return each("SELECT STREAM %s", "SELECT s.ROWTIME, %s", both("s.ID, %s FROM A s WHERE %s", g.scalars(4), g.filter()))
}

// failing applies one operation to values near the limits of their types. Both systems must reject
// the same rows.
func (g *generator) failing() fragment {
	integer := func() fragment { return g.column("EDGE32", "EDGE64", "K") }
	target := oneOf(g, "SMALLINT", "INTEGER", "BIGINT", fmt.Sprintf("DECIMAL(%d,%d)", 4+g.IntN(15), g.IntN(5)))
	e := oneOf(g,
		both("%s %s %s", integer(), oneOf(g, "+", "-", "*", "/"), integer()),
		both("MOD(%s, %s)", integer(), integer()),
		both("%s(%s)", oneOf(g, "ABS", "-"), integer()),
		both("CAST(%s AS %s)", oneOf(g, integer(), g.column("PRICE", "WIDE")), target),
		both("s.WIDE %s %s", oneOf(g, "<", "=", ">="), oneOf(g, integer(), g.decimal(1).fragment)),
		each("s.WIDE %s %s", "fit(s.WIDE %s %s)", oneOf(g, "+", "-", "*"), g.column("WIDE", "PRICE", "EDGE32")),
		both(oneOf(g, "LN(%s)", "SQRT(%s)", "LOG10(%s)", "EXP(%s)", "1 / %s", "POWER(%s, s.K / 2.0)"), g.column("X")),
		both("SUBSTRING(s.W FROM 2 FOR s.K)"))
	return each("SELECT STREAM s.ID, %s FROM A s",
		"SELECT s.ROWTIME, s.ID, v FROM A s, attempt(s.ID, $$%s$$) v", e)
}

// aggregate returns a call of an aggregate function, followed by over.
func (g *generator) aggregate(over fragment) fragment {
	distinct := ""
	if over == (fragment{}) { // PostgreSQL has no DISTINCT in window functions.
		distinct = oneOf(g, "", "", "DISTINCT ")
	}
	return oneOf(g,
		both("COUNT(*)%s", over),
		both("COUNT(%s%s)%s", distinct, g.scalar(1), over),
		both("SUM(%s%s)%s", distinct, g.exact(g.IntN(3)), over),
		both("%s(%s)%s", oneOf(g, "MIN", "MAX"), oneOf(g, g.exact, g.double, g.text, g.timestamp)(1), over),
		both("%s(%ss.X)%s", oneOf(g, "SUM", "AVG"), distinct, over),
		// AVG has the type of its argument.
		each("AVG(%s%s)%s", "trunc(AVG(%s%s)%s)", distinct, g.integer(1), over),
		each("AVG(%ss.PRICE)%s", "round(AVG(%ss.PRICE)%s, 2)", distinct, over),
		both("%s(%s%s)%s", oneOf(g, "VAR_POP", "VAR_SAMP", "STDDEV_POP", "STDDEV_SAMP"), distinct, g.column("I", "PRICE", "X"), over),
		each("ANY(%s)%s", "bool_or(%s)%s", g.boolean(1), over),
		both("EVERY(%s)%s", g.boolean(1), over))
}

func (g *generator) aggregates() fragment {
	return list(4, func() fragment { return g.aggregate(fragment{}) })
}

func (g *generator) tumbling() fragment {
	interval := g.interval()
	start := step(g.column("ROWTIME"), interval)
	keys := oneOf(g, start, both("%s, %s", list(1+g.IntN(2), g.key), start))
	from := oneOf(g, "A", "A", "(SELECT * FROM A UNION ALL SELECT * FROM B)")
	having := oneOf(g, "", "", " HAVING COUNT(*) > 1", " HAVING SUM(s.PRICE) > MIN(s.I)")
	body := both("%s, %s FROM %s s WHERE %s GROUP BY %[1]s%[5]s", keys, g.aggregates(), from, g.filter(), having)
	return each("SELECT STREAM %[3]s", "SELECT %s + %s, %s", start, interval, body)
}

// stagger finds the first row of each window recursively: it is the first of its key after the
// previous window.
func (g *generator) stagger() fragment {
	return each("SELECT STREAM %[1]s, %[2]s FROM A s WINDOWED BY STAGGER (PARTITION BY %[1]s RANGE %[3]s)",
		`WITH RECURSIVE w(key, opened) AS (
			SELECT %[1]s, MIN(s.ROWTIME) FROM A s GROUP BY 1
			UNION ALL
			SELECT key, (SELECT MIN(s.ROWTIME) FROM A s WHERE %[1]s IS NOT DISTINCT FROM key AND s.ROWTIME >= opened + %[3]s)
			FROM w WHERE opened IS NOT NULL)
		SELECT opened + %[3]s, key, %[2]s FROM w
		JOIN A s ON %[1]s IS NOT DISTINCT FROM key AND s.ROWTIME >= opened AND s.ROWTIME < opened + %[3]s GROUP BY key, opened`,
		g.key(), g.aggregates(), g.interval())
}

// over orders PostgreSQL's rows by ROWTIME plus ID microseconds, because a streaming row does not
// see later rows of the same time. IDs are below 500.
func (g *generator) over() fragment {
	partition := oneOf(g, fragment{}, both("PARTITION BY %s ", list(1+g.IntN(2), g.key)))
	frame := oneOf(g,
		each("RANGE %s", "RANGE %s + INTERVAL '500 us'", g.interval()),
		both("ROWS %s", oneOf(g, "1", "2", "9", "UNBOUNDED")))
	return each(" OVER (%s%s PRECEDING)", " OVER (%sORDER BY s.ROWTIME + s.ID * INTERVAL '1 us' %s PRECEDING)", partition, frame)
}

func (g *generator) sliding() fragment {
	windows := []fragment{g.over(), g.over()}
	calls := list(4, func() fragment {
		over, x, n := oneOf(g, windows...), g.column("I", "W", "PRICE", "SEEN"), 1+g.IntN(3)
		if g.IntN(3) > 0 {
			return g.aggregate(over)
		}
		return oneOf(g,
			both("%s(%s)%s", oneOf(g, "FIRST_VALUE", "LAST_VALUE"), x, over),
			both("NTH_VALUE(%s, %d)%s", x, n, over),
			each("NTH_VALUE(%s, %d) IGNORE NULLS%s", "(array_remove(array_agg(%[1]s)%[3]s, NULL))[%[2]d]", x, n, over),
			// A streaming LAG does not look outside its frame.
			each("LAG(%s, %d)%s", "CASE WHEN COUNT(*)%[3]s > %[2]d THEN LAG(%[1]s, %[2]d)%[3]s END", x, n, over))
	})
	return each("SELECT STREAM %s", "SELECT s.ROWTIME, %s", both("s.ID, %s FROM A s WHERE %s", calls, g.filter()))
}

func (g *generator) distinct() fragment {
	return each("SELECT STREAM DISTINCT %s, %s FROM A s WHERE %s", "SELECT MIN(s.ROWTIME), %s, %s FROM A s WHERE %s GROUP BY 2, 3",
		step(g.column("ROWTIME"), g.interval()), g.key(), g.filter())
}

// equality returns join keys, some of them of different types.
func (g *generator) equality() string {
	return oneOf(g, "l.K = r.K", "r.TAG = l.TAG", "l.K = r.K AND l.OK = r.OK", "l.K + 1 = MOD(r.N, 4)",
		"l.K = FLOOR(r.RATE)", "CEIL(l.X) = r.K", "FLOOR(l.RATE) = FLOOR(r.PRICE / 100)")
}

// join expects a pair at the time of its later row, and an unmatched row when it leaves its window.
func (g *generator) join() fragment {
	g.aliases = []string{"l", "r"}
	window := func() fragment {
		w := each(" OVER (RANGE %s PRECEDING)", "%s", g.interval())
		return oneOf(g, w, w, fragment{"", "INTERVAL '0'"})
	}
	kind, on := oneOf(g, "INNER", "LEFT", "RIGHT", "FULL"), both("%s AND %s", g.equality(), g.filter())
	if kind != "FULL" && g.IntN(4) == 0 { // PostgreSQL's FULL JOIN needs an equality.
		on = g.boolean(1)
	}
	return each("SELECT STREAM l.ID, r.ID, %[1]s FROM A%[2]s AS l %[3]s JOIN %[4]s%[5]s AS r ON %[6]s WHERE %[7]s",
		`SELECT CASE WHEN r.ID IS NULL THEN l.ROWTIME + %[2]s WHEN l.ID IS NULL THEN r.ROWTIME + %[5]s ELSE greatest(l.ROWTIME, r.ROWTIME) END,
			l.ID, r.ID, %[1]s
		FROM A l %[3]s JOIN %[4]s r ON %[6]s AND r.ROWTIME BETWEEN l.ROWTIME - %[5]s AND l.ROWTIME + %[2]s WHERE %[7]s`,
		g.scalars(1), window(), kind, oneOf(g, "A", "B", "B"), window(), on, g.filter())
}

// lookup joins with the reference table, which has the rows of B but no ROWTIME.
func (g *generator) lookup() fragment {
	g.aliases = []string{"l", "r"}
	from := oneOf(g, "A l JOIN REFERENCE r", "A l LEFT JOIN REFERENCE r", "REFERENCE r RIGHT JOIN A l")
	q := each("SELECT STREAM %s", "SELECT l.ROWTIME, %s",
		both("l.ID, r.ID, %s FROM %s ON %s AND %s WHERE %s", g.scalar(1), from, g.equality(), g.filter(), g.filter()))
	noTime := strings.NewReplacer("r.ROWTIME", "r.SEEN")
	return fragment{noTime.Replace(q.runnel), noTime.Replace(q.postgres)}
}
