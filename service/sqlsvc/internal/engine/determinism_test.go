package engine

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const stageColumns = "(K VARCHAR(40), V BIGINT, X DOUBLE)"

// stages use every operator. Each reads streams of stageColumns, and produces the same columns.
var stages = []string{
	"k, 6 / v, x FROM $S s WHERE x <> 0.5",
	"k, SUM(v), AVG(x) FROM $S s GROUP BY k, $BUCKET",
	"MAX(k), COUNT(DISTINCT v), STDDEV_POP(x) FROM $S s GROUP BY $BUCKET HAVING ANY(v > 0)",
	"k, 6 / MIN(v), SUM(x) FROM $S s GROUP BY k, FLOOR(s.ROWTIME TO SECOND) ORDER BY FLOOR(s.ROWTIME TO SECOND), k",
	"k, FIRST_VALUE(v), LAST_VALUE(x) FROM $S s WINDOWED BY STAGGER (PARTITION BY k RANGE $INTERVAL)",
	"MIN(k) OVER w, LAG(v, 2, v) IGNORE NULLS OVER w, SUM(x) OVER w FROM $S s WINDOW w AS (PARTITION BY v $FRAME)",
	"k, SUM(DISTINCT v) OVER w, EXP_AVG(x, $INTERVAL) OVER w FROM $S s WINDOW w AS (PARTITION BY k $FRAME)",
	"NTH_VALUE(k, 2) OVER ($FRAME), COUNT(*) OVER (ROWS 2 PRECEDING), VAR_SAMP(x) OVER ($FRAME) FROM $S s",
	"LAG(k) OVER w, AVG(v) OVER w, EXP_AVG(x, $INTERVAL) OVER w FROM $S s WINDOW w AS (ROWS UNBOUNDED PRECEDING)",
	"k, v, x FROM $S s ORDER BY $BUCKET, x DESC",
	"k, v, 1 FROM (SELECT STREAM DISTINCT $BUCKET AS b, k, v FROM $S s)",
	"l.k, r.v, l.x FROM $S OVER ($FRAME) l $JOIN JOIN $S OVER ($FRAME) r ON l.k = r.k AND l.v < r.v",
	"l.k, r.v, l.x FROM $S OVER ($FRAME) l $JOIN JOIN $S r ON l.v = r.v AND l.k <> r.k",
	"t.k, s.v, x FROM $S s LEFT JOIN t ON s.v = t.v",
	"* FROM $S UNION ALL SELECT STREAM * FROM $S",
	"k, v, x FROM (SELECT STREAM s.ROWTIME + MOD(v, 2) * $INTERVAL AS ROWTIME, k, v, x FROM $S s)",
	"k, v, x FROM (SELECT STREAM STEP(s.ROWTIME BY $INTERVAL) AS ROWTIME, k, v, x FROM $S s) UNION ALL SELECT STREAM * FROM $S",
	"item, item_count, 1 FROM TABLE(TOP_K_ITEMS_TUMBLING(CURSOR(SELECT STREAM * FROM $S), 'K', 2, 2))",
	"'a', number_of_distinct_items, 1 FROM TABLE(COUNT_DISTINCT_ITEMS_TUMBLING(CURSOR(SELECT STREAM * FROM $S), 'V', 1))",
	"k, r, x FROM TABLE(GROUP_RANK(CURSOR(SELECT STREAM * FROM $S), 'V', 'R', 'desc', 'asc', 500, 3))",
	"k, v, anomaly_score FROM TABLE(RANDOM_CUT_FOREST(CURSOR(SELECT STREAM * FROM $S), 2, 10, 100, 2))",
	"k, CHAR_LENGTH(hotspots_result), x FROM TABLE(HOTSPOTS(CURSOR(SELECT STREAM * FROM $S), 100, 0.5, 2))",
}

var (
	placeholder = regexp.MustCompile(`\$[A-Z]+`)
	choices     = map[string][]string{
		"$INTERVAL": {"INTERVAL '0.5' SECOND", "INTERVAL '1' SECOND", "INTERVAL '3' SECOND"},
		"$FRAME":    {"RANGE $INTERVAL PRECEDING", "RANGE $INTERVAL PRECEDING", "ROWS 3 PRECEDING"},
		"$BUCKET":   {"STEP(s.ROWTIME BY $INTERVAL)", "CEIL(s.ROWTIME TO SECOND)", "MONOTONIC(v / 3)", "s.ROWTIME"},
		"$JOIN":     {"INNER", "LEFT", "RIGHT", "FULL"},
	}
)

type generator struct{ *rand.Rand }

func newGenerator(seed int) generator { return generator{rand.New(rand.NewPCG(uint64(seed), 0))} }

func pick[T any](g generator, options ...T) T { return options[g.IntN(len(options))] }

func (g generator) expand(template string, streams []string) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		if name == "$S" {
			return pick(g, streams...)
		}
		return g.expand(pick(g, choices[name]...), streams)
	})
}

// script returns streams with one or two writers, which read earlier streams.
func (g generator) script() (code string) {
	streams := []string{"A", "B"}
	for n := range 4 {
		code += fmt.Sprintf("CREATE STREAM S%d %s;\n", n, stageColumns)
		for writer := range pick(g, 1, 1, 2) {
			query := g.expand(pick(g, stages...), streams[n:])
			code += fmt.Sprintf("CREATE PUMP P%d%d AS INSERT INTO S%[1]d SELECT STREAM %[3]s;\n", n, writer, query)
		}
		streams = append(streams, fmt.Sprint("S", n))
	}
	return code
}

// rows returns lines whose times are often equal, and often at or beside the edge of a window.
func (g generator) rows(startMs int64, count int) (lines []string) {
	grid, timeMs := startMs, startMs
	for range count {
		if grid += pick[int64](g, 0, 0, 250, 500); g.IntN(40) == 0 {
			grid += 70_000
		}
		timeMs = max(timeMs, grid+pick[int64](g, -1, 0, 0, 0, 1))
		lines = append(lines, fmt.Sprintf("%s %s: %s, %s, %s", pick(g, "A", "B"), formatTime(timeMs),
			pick(g, "a", "b", "NULL", "a key that is too long to be inline"),
			pick(g, "0", "1", "2", "3", "-4", "NULL"), pick(g, "0.1", "0.5", "-3.3", "7", "1e30", "1e-30", "NULL")))
	}
	return lines
}

func startStages(t testing.TB, code string, limits Limits) *session {
	s := &session{t: t, limits: limits}
	s.declareInput("A, B " + stageColumns)
	s.declareTable("T (K VARCHAR(4), V INTEGER)\na, 1\nb, 1\nc, 2")
	if err := s.compile(code); err != nil {
		t.Fatalf("%v\n%s", err, code)
	}
	return s
}

// record returns all rows, and the limit at which the instance stops, if any. With a generator,
// it sends single rows among random bounds and restarts. Otherwise it sends whole batches.
func (s *session) record(lines []string, disturb *generator) string {
	s.output.Reset()
	_ = s.start()
	s.watch()
	var batch []value.Row
	for n, line := range lines {
		input, row := s.parseRow(line)
		if disturb != nil {
			s.disturb(*disturb, row.Time)
		}
		if batch = append(batch, row); disturb != nil || n == len(lines)-1 || lines[n+1][0] != line[0] {
			_, batch = s.instance.Push(input, batch), nil
			if n == len(lines)-1 || lines[n+1][0] != line[0] {
				fmt.Fprintln(&s.output, s.instance.StateBytes(), "bytes")
			}
		}
	}
	err := s.instance.Advance(math.MaxInt64)
	if _, isLimit := errors.AsType[*LimitError](err); !isLimit {
		s.must(err)
	}
	return fmt.Sprintln(s.output.String(), err)
}

// watch checks that the times of each stream ascend, and prints errors in full.
func (s *session) watch() {
	for _, stream := range s.program.Streams() {
		last := int64(math.MinInt64)
		s.instance.Subscribe(stream.Name, func(row value.Row) {
			if row.Time < last {
				s.t.Errorf("%s went back from %s to %s", stream.Name, formatTime(last), formatTime(row.Time))
			}
			if last = row.Time; stream.Name == ErrorStream {
				fmt.Fprintln(&s.output, formatValues(row.Values, stream.Columns))
			}
		})
	}
}

func (s *session) disturb(g generator, nextRowMs int64) {
	for g.IntN(2) == 0 {
		timer, pending := s.instance.NextTimer()
		bound, printed := min(nextRowMs, pick(g, timer-1, timer, nextRowMs, nextRowMs-g.Int64N(500))), s.output.Len()
		if s.instance.Advance(bound) != nil {
			return
		}
		if s.output.Len() > printed && (!pending || bound < timer) {
			s.t.Errorf("the bound %s produced rows before the next timer", formatTime(bound))
		}
		if g.IntN(4) == 0 {
			s.restart()
			s.watch()
		}
	}
}

// TestDeterminism shows that batches, bounds and restarts change nothing: not the rows or their
// order across streams, not the errors, and not the point at which a limit is reached.
func TestDeterminism(t *testing.T) {
	for seed := range testenv.Size(150, 5000) {
		g := newGenerator(seed)
		code, lines := g.script(), g.rows(origin, 60)
		s := startStages(t, code, Limits{})
		s.limits = Limits{RowsPerInput: pick[int64](g, 10, 300, 300), StateBytes: pick[int64](g, 3000, 1e5, 1e5, 1e5)}
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			s.t = t
			if want, got := s.record(lines, nil), s.record(lines, &g); got != want {
				t.Errorf("%s\nundisturbed:\n%s\ndisturbed:\n%s", code, want, got)
			}
		})
	}
}

// TestJoinAgainstNestedLoops uses bursts that are large enough to make the join compact its state.
func TestJoinAgainstNestedLoops(t *testing.T) {
	s := started(t, "A, B (K INTEGER, N INTEGER)", `SELECT STREAM a.n, b.n FROM a OVER (RANGE INTERVAL '3' SECOND PRECEDING)
		FULL JOIN b OVER (RANGE INTERVAL '2' SECOND PRECEDING) ON a.k = b.k`, Limits{})
	type event struct{ timeMs, side, key int64 }
	g, timeMs, lengths := newGenerator(1), origin, [2]int64{3000, 2000}
	var events []event
	for n := range 2400 {
		timeMs += g.Int64N(2) * int64(1+n%1200/1000*50)
		e := event{timeMs, g.Int64N(2), g.Int64N(600)}
		s.must(s.instance.Push(int(e.side), inputRow(timeMs, value.OfInt(e.key), value.OfInt(int64(n)))))
		events = append(events, e)
	}
	s.must(s.send("end"))

	var want []string
	for i, e := range events {
		matched := false
		for j, other := range events {
			if lead := e.timeMs - other.timeMs; e.key == other.key && e.side != other.side && -lengths[e.side] <= lead && lead <= lengths[other.side] {
				if matched = true; e.side == 0 {
					want = append(want, fmt.Sprintf("%s: %d, %d\n", formatTime(max(e.timeMs, other.timeMs)), i, j))
				}
			}
		}
		if !matched {
			columns := [2]any{"NULL", "NULL"}
			columns[e.side] = i
			want = append(want, fmt.Sprintf("%s: %v, %v\n", formatTime(e.timeMs+lengths[e.side]), columns[0], columns[1]))
		}
	}
	slices.Sort(want)
	if got := slices.Sorted(strings.Lines(s.output.String())); !slices.Equal(got, want) {
		t.Errorf("the join gave %d rows, which differ from the expected %d", len(got), len(want))
	}
}

// TestManyKeys covers what only large tables do: prefetching, and compaction as keys expire.
func TestManyKeys(t *testing.T) {
	const keys = 6000
	var rows []value.Row
	var sliding, stagger strings.Builder
	for n := range int64(keys) {
		for range 2 {
			rows = append(rows, inputRow(origin+n, value.OfInt(n))...)
		}
		fmt.Fprintf(&sliding, "%s: %d, 1\n%[1]s: %d, 2\n", formatTime(origin+n), n)
	}
	for n := range int64(keys) { // every tenth key returns in the last millisecond of its window
		count := 2
		if n%10 == 0 {
			rows, count = append(rows, inputRow(origin+n+9999, value.OfInt(n))...), 3
			fmt.Fprintf(&sliding, "%s: %d, 3\n", formatTime(origin+n+9999), n)
		}
		fmt.Fprintf(&stagger, "%s: %d, %d\n", formatTime(origin+n+10_000), n, count)
	}
	for query, want := range map[string]string{
		"MAX(k) OVER w, COUNT(*) OVER w FROM s WINDOW w AS (PARTITION BY k RANGE INTERVAL '9.999' SECOND PRECEDING)": sliding.String(),
		"k, COUNT(*) FROM s WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '10' SECOND)":                         stagger.String(),
	} {
		s := started(t, "S (K INTEGER)", "SELECT STREAM "+query, Limits{})
		if s.must(s.instance.Push(0, rows)); s.push("end") != want {
			t.Errorf("%s gave other rows than expected", query)
		}
	}
}
