package engine

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/operator"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// inputRow returns a batch of one row, whose source columns are NULL.
func inputRow(timeMs int64, values ...value.Value) []value.Row {
	return []value.Row{{Time: timeMs, Values: append(values, make([]value.Value, len(value.SourceColumns))...)}}
}

func TestErrorStream(t *testing.T) {
	s := started(t, "S (V INTEGER)", `CREATE STREAM o (v INTEGER);
		CREATE PUMP p AS INSERT INTO o SELECT STREAM 1 / v FROM s;
		CREATE PUMP w AS INSERT INTO o SELECT STREAM 1 / SUM(v) FROM s GROUP BY FLOOR(s.ROWTIME TO MINUTE)`, Limits{})
	var rows [][]value.Value
	s.instance.Subscribe(ErrorStream, func(row value.Row) { rows = append(rows, value.CloneAll(row.Values)) })
	s.instance.Reject(origin, &value.RowError{Name: value.CoercionError, Message: "bad"}, []byte(`{"id":"x7"}`))
	s.must(s.send("1: 0"))
	s.instance.Reject(origin+99_000, &value.RowError{Name: value.ParseError, Message: strings.Repeat("é\xff", 5000)}, make([]byte, 1<<20))
	if len(rows) != 4 {
		t.Fatalf("got %d errors, want 4", len(rows))
	}
	for n, want := range []struct{ time, name, message, data, pump string }{
		{"00:00", "Coercion error", "bad", `{"id":"x7"}`, "null"},
		{"00:01", "Division by zero", rows[2][3].Text(), `{"V":0}`, "P"},
		{"01:00", "Division by zero", rows[1][3].Text(), `{"EXPR$0":"2024-03-05 10:00:00.000","EXPR$1":0}`, "W"},
		{"01:39", "Parse error", strings.Repeat("é\uFFFD", 2048), string(make([]byte, 24576)), "null"},
	} {
		at := "2024-03-05 10:" + want.time + ".000"
		line := fmt.Sprintf("%s, WARNING, %s, %s, %s, %X, %s", at, want.name, want.message, at, want.data, want.pump)
		if got := formatValues(rows[n], operator.ErrorStream.Columns); got != line {
			t.Errorf("got  %.300s\nwant %.300s", got, line)
		}
	}
}

func TestRowTooLarge(t *testing.T) {
	for _, query := range []string{
		"t, t, t, t, t, t, t, t, t FROM s",
		"* FROM (SELECT STREAM t, t, t, t, t FROM s) a, (SELECT STREAM t, t, t, t FROM s) b",
	} {
		got := started(t, "S (T VARCHAR(65000))", "SELECT STREAM "+query, Limits{}).push("1: " + strings.Repeat("x", 65000) + "\n2: y")
		if want := "error QUERY: Row too large: the row exceeds the limit of 524288 bytes\n2: y, y, y, y, y, y, y, y, y\n"; got != want {
			t.Errorf("%s gave %.200s", query, got)
		}
	}
}

// Forty stages that each double their rows would run for days.
func TestRowsCannotMultiplyWithoutLimit(t *testing.T) {
	for _, query := range []string{"%d FROM s%d", "%d FROM s%d GROUP BY MONOTONIC(v)", "%d FROM s%d s ORDER BY FLOOR(s.ROWTIME TO SECOND)"} {
		var code string
		for n := range 40 {
			code += fmt.Sprintf("CREATE STREAM s%d (v INTEGER);", n+1)
			for writer := range 2 {
				code += fmt.Sprintf("CREATE PUMP p%d_%d AS INSERT INTO s%d SELECT STREAM "+query+";", n, writer, n+1, writer, n)
			}
		}
		s := started(t, "S0 (V INTEGER)", code, Limits{RowsPerInput: 1000, StateBytes: 100_000})
		if got := s.push("1: 0\n1: 1\n1: 0\nend"); !strings.Contains(got, "exceeded the limit") {
			t.Errorf("%s was not stopped", query)
		}
	}
}

func TestJoinComparisonsAreLimited(t *testing.T) {
	s := started(t, "A, B (V INTEGER)", "SELECT STREAM a.v FROM a, b WHERE a.v < b.v", Limits{RowsPerInput: 1})
	if got := s.push(strings.Repeat("A 1: 1\n", 100) + "B 1: 0"); got != "" {
		t.Fatal(got)
	}
	if got := s.push("A 1: 1\nB 1: 0"); !strings.Contains(got, "limit of 100 join comparisons") {
		t.Errorf("got %q", got)
	}
}

func TestExpressionStepsAreLimited(t *testing.T) {
	s := started(t, "S (K VARCHAR(16))", "SELECT STREAM k SIMILAR TO '(a+)+b' FROM s", Limits{RowsPerInput: 1})
	if got := s.push("1: ab\n2: aaaaaaaaaaaaaaaa"); !strings.HasPrefix(got, "1: true\n") || !strings.Contains(got, "limit of 10000 expression steps") {
		t.Errorf("got %q", got)
	}
}

func TestInterruptStopsWithinARow(t *testing.T) {
	s := started(t, "A, B (V INTEGER)", "SELECT STREAM a.v FROM a, b", Limits{})
	s.push("A 1: 1\nA 1: 2")
	s.instance.Subscribe(s.program.Result().Name, func(value.Row) { s.instance.Interrupt() })
	if err := s.send("B 1: 0"); err != ErrInterrupted || s.output.String() != "1: 1\n" {
		t.Errorf("got %v after %q", err, s.output.String())
	}
}

func TestFailuresAreFinal(t *testing.T) {
	one := value.OfInt(1)
	for want, fail := range map[string]func(*Instance) error{
		"input 1 does not exist":  func(i *Instance) error { return i.Push(1, nil) },
		"4 columns instead of 5":  func(i *Instance) error { return i.Push(0, inputRow(0)) },
		"1 columns instead of 0":  func(i *Instance) error { return i.SetTable([][]value.Value{{one}}) },
		"1, which is not between": func(i *Instance) error { return i.Push(0, append(inputRow(2, one), inputRow(1, one)...)) },
		"SQL engine: planted": func(i *Instance) error {
			i.Subscribe("S", func(value.Row) { panic("planted") })
			return i.Push(0, inputRow(0, one))
		},
	} {
		i := started(t, "S (V INTEGER)", "", Limits{}).instance
		err := fail(i)
		if err == nil || !strings.Contains(err.Error(), want) || i.Advance(9) != err || len(i.Snapshot(nil)) > 0 {
			t.Errorf("got %v, want a lasting error with %q", err, want)
		}
	}
}

func TestSubscriberCancelsItself(t *testing.T) {
	s := started(t, "S (V INTEGER)", "", Limits{})
	var widths []int
	var cancel func()
	cancel, _ = s.instance.Subscribe("S", func(value.Row) { widths = append(widths, 0); cancel() })
	s.instance.Subscribe("S", func(row value.Row) { widths = append(widths, len(row.Values)) })
	s.must(errors.Join(s.send("1: 1"), s.send("2: 2")))
	if _, ok := s.instance.Subscribe("s", nil); ok || !slices.Equal(widths, []int{0, 1, 1}) {
		t.Errorf("unknown stream: %t; calls: %v", ok, widths)
	}
}

func TestManyDistinctItemsUseASketch(t *testing.T) {
	s := started(t, "S (V INTEGER)", "SELECT STREAM * FROM TABLE(COUNT_DISTINCT_ITEMS_TUMBLING(CURSOR(SELECT STREAM * FROM s), 'V', 60))", Limits{})
	const items = 150_000
	for n := range int64(items) {
		s.must(s.instance.Push(0, inputRow(origin, value.OfInt(n))))
	}
	if s.restart(); s.instance.StateBytes() > 20_000 {
		t.Errorf("the state has %d bytes", s.instance.StateBytes())
	}
	var estimate float64
	if _, err := fmt.Sscanf(s.push("61: 1\nend"), "60: %g\n120: 1\n", &estimate); err != nil || math.Abs(estimate/items-1) > 0.02 {
		t.Errorf("the estimate is %g: %v", estimate, err)
	}
}

func heapBytes() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// Texts are cut from larger records here, so an operator that fails to clone one shows too.
func TestStateBytesFollowsTheHeap(t *testing.T) {
	const minute = "RANGE INTERVAL '1' MINUTE"
	for _, query := range []string{
		"k, SUM(v), MAX(k), LAST_VALUE(k) FROM s GROUP BY k, FLOOR(s.ROWTIME TO MINUTE)",
		"COUNT(DISTINCT k), STDDEV_POP(v) FROM s WINDOWED BY STAGGER (PARTITION BY v " + minute + ")",
		"MAX(k) OVER w, AVG(v) OVER w FROM s WINDOW w AS (PARTITION BY v " + minute + " PRECEDING)",
		"a.k FROM s OVER (" + minute + " PRECEDING) a JOIN s b ON a.v = b.v",
		"k FROM s ORDER BY FLOOR(s.ROWTIME TO MINUTE), v",
	} {
		s := started(t, "S (K VARCHAR(64), V INTEGER)", "SELECT STREAM "+query, Limits{})
		i, empty := s.program.New(Limits{}), heapBytes()
		for n := range int64(12_000) {
			record := strconv.AppendInt(make([]byte, 0, 1024), n, 10)
			s.must(i.Push(0, inputRow(origin+n, value.OfBytes(record[:8+n%32]), value.OfInt(n/2))))
		}
		full := heapBytes() - empty
		ratio := float64(full) / float64(i.StateBytes())
		if t.Logf("%.2f for %s", ratio, query); ratio < 0.6 || ratio > 1.5 {
			t.Errorf("the heap grew by %d bytes, but the state has %d", full, i.StateBytes())
		}
		s.must(i.Advance(origin + 120_000))
		if left := heapBytes() - empty; i.StateBytes() != 0 || left > full/4 {
			t.Errorf("after the window, %d bytes of heap and %d of state remain", left, i.StateBytes())
		}
	}
}

// Padding makes large values from small ones. They must not outlive their row, because no limit
// counts the buffers of operators.
func TestComputedValuesAreNotRetained(t *testing.T) {
	code := "CREATE STREAM o (a CHAR(60000), b CHAR(60000));"
	for n := range 100 {
		code += fmt.Sprintf("CREATE PUMP p%d AS INSERT INTO o SELECT STREAM t, t FROM s;", n)
	}
	s := started(t, "S (T VARCHAR(4))", code, Limits{})
	i, before := s.program.New(Limits{}), heapBytes()
	s.must(i.Push(0, inputRow(origin, value.OfText("x"))))
	if grown := heapBytes() - before; grown > i.StateBytes()+1<<20 {
		t.Errorf("one row left %d bytes on the heap", grown)
	}
}
