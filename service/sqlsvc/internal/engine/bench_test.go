//go:build unix

package engine

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const benchRowsPerMs = 100

// In these queries, the window's length is in seconds. Each row of the join has one partner,
// whatever the window, so that the output does not grow with it.
var benchQueries = []struct{ name, query string }{
	{"tumbling", `k, COUNT(*), SUM(v), AVG(x), MAX(x) FROM s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '%d' SECOND)`},
	{"stagger", `k, COUNT(*), SUM(v), AVG(x), MAX(x) FROM s WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '%d' SECOND)`},
	{"sliding", `k, COUNT(*) OVER w, SUM(v) OVER w, AVG(x) OVER w, MAX(x) OVER w FROM s
		WINDOW w AS (PARTITION BY k RANGE INTERVAL '%d' SECOND PRECEDING)`},
	{"join", `a.k, b.x FROM s OVER w a JOIN s OVER w b ON a.id = b.id - 1050 WHERE a.v < 50 AND b.v >= 50
		WINDOW w AS (RANGE INTERVAL '%d' SECOND PRECEDING)`},
}

// workload is a query over uniformly random keys.
type workload struct {
	query string
	json  bool // the cost includes decoding the input and encoding the output
}

// BenchmarkScaling reports the CPU time of a row with 1,000 keys and a million rows in the window,
// and its ratio to that with a tenth of the window. Two more ratios are for ten times the keys.
// Each figure is the median of three rounds. Run it with -benchtime 1x.
func BenchmarkScaling(b *testing.B) {
	for _, scope := range []string{"json", "operators"} {
		for _, q := range benchQueries {
			b.Run(scope+"/"+q.name, func(b *testing.B) {
				w, rounds := workload{query: q.query, json: scope == "json"}, map[string][]float64{}
				note := func(unit string, figure float64) { rounds[unit] = append(rounds[unit], figure) }
				for range 3 * b.N {
					short, base := w.rowCost(b, 1000, 1), w.rowCost(b, 1000, 10)
					note("ns/row", base)
					note("10x-window", base/short)
					if q.name != "join" { // its keys grow with its window
						more := w.rowCost(b, 10_000, 10)
						note("1k-to-10k-keys", more/base)
						note("10k-to-100k-keys", w.rowCost(b, 100_000, 10)/more)
					}
				}
				b.ReportMetric(0, "ns/op")
				for unit, figures := range rounds {
					slices.Sort(figures)
					b.ReportMetric(figures[len(figures)/2], unit)
				}
			})
		}
	}
}

// rowCost returns the CPU nanoseconds for a row once the window is full, with garbage collection.
func (w workload) rowCost(b *testing.B, keys, windowSeconds int) float64 {
	s := started(b, "S (ID BIGINT, K VARCHAR(16), V INTEGER, X DOUBLE)", "SELECT STREAM "+fmt.Sprintf(w.query, windowSeconds), Limits{})
	i, source := s.program.New(Limits{}), newBenchSource(s, keys)
	for range windowSeconds * 1000 {
		s.must(i.Push(0, source.nextRows()))
	}
	const measuredMs = 10_000
	next := source.nextRows
	if w.json {
		next = source.asJSON(s, measuredMs)
	}
	results, encoder, record := 0, format.NewEncoder(format.JSON, s.program.Result().Columns), []byte(nil)
	i.Subscribe(s.program.Result().Name, func(row value.Row) {
		if results++; w.json {
			record = encoder.Append(record[:0], row.Values)
		}
	})
	runtime.GC()
	start := cpuTime(s)
	for range measuredMs {
		s.must(i.Push(0, next()))
	}
	if results == 0 {
		b.Fatal("the query produced no rows")
	}
	return float64(cpuTime(s)-start) / (measuredMs * benchRowsPerMs)
}

// benchSource generates the rows of one millisecond after another, in buffers that it reuses.
type benchSource struct {
	generator
	keys  int
	id    int64
	batch [benchRowsPerMs]value.Row
	names [benchRowsPerMs][16]byte
}

func newBenchSource(s *session, keys int) *benchSource {
	source := &benchSource{generator: newGenerator(0), keys: keys}
	for n := range source.batch {
		source.batch[n].Values = make([]value.Value, len(s.program.UsedColumns()))
	}
	return source
}

func (g *benchSource) nextRows() []value.Row {
	for n := range g.batch {
		row, key := &g.batch[n], strconv.AppendInt(g.names[n][:0], int64(1e7+g.IntN(g.keys)), 10)
		row.Time = origin + g.id/benchRowsPerMs
		row.Values[0], row.Values[1] = value.OfInt(g.id), value.OfBytes(key)
		row.Values[2], row.Values[3] = value.OfInt(g.id%100), value.OfFloat(float64(g.IntN(10_000))/100)
		g.id++
	}
	return g.batch[:]
}

// asJSON encodes the next batches in advance, and returns a function that decodes one at a time.
func (g *benchSource) asJSON(s *session, batches int) func() []value.Row {
	schema, encoder := format.Schema{Format: format.JSON}, format.NewEncoder(format.JSON, s.catalog.Columns)
	for _, column := range s.catalog.Columns {
		schema.Columns = append(schema.Columns, format.Column{Name: column.Name, Type: column.Type.String()})
	}
	decoder, err := format.NewDecoder(schema, s.program.UsedColumns())
	s.must(err)
	timeMs, lines := origin+g.id/benchRowsPerMs, make([]byte, 0, batches*benchRowsPerMs*50)
	for range batches {
		for _, row := range g.nextRows() {
			lines = append(encoder.Append(lines, row.Values[:len(schema.Columns)]), '\n')
		}
	}
	return func() []value.Row {
		for n := range g.batch {
			end := bytes.IndexByte(lines, '\n')
			values, _ := decoder.Decode(g.batch[n].Values[:0], lines[:end]) // Push refuses a missing row
			g.batch[n], lines = value.Row{Time: timeMs, Values: values}, lines[end+1:]
		}
		timeMs++
		return g.batch[:]
	}
}

func cpuTime(s *session) time.Duration {
	var usage syscall.Rusage
	s.must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
