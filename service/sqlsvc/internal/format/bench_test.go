package format

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/valyala/fastjson"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// BenchmarkRecords reports the time for one record of about 150 bytes as the median of alternating
// rounds. The baseline extracts the same values with fastjson.
func BenchmarkRecords(b *testing.B) {
	s := schemaOf(JSON, "BIGINT $.order_id", "VARCHAR(16) $.customer", "VARCHAR(16) $.sector", "DOUBLE $.price", "INT $.quantity", "TIMESTAMP $.event_time")
	columns, _ := s.Resolve()
	fromJSON, toJSON := newDecoder(b, s), NewEncoder(JSON, columns)
	s.Format = CSV
	fromCSV, r := newDecoder(b, s), rand.New(rand.NewPCG(1, 2))
	var documents, lines [1000][]byte
	var rows [len(documents)][]value.Value
	for i := range documents {
		documents[i] = fmt.Appendf(nil, `{"order_id": %d, "customer": "customer-%d", "sector": "TECHNOLOGY", "price": %.2f, "quantity": %d, "event_time": "%s"}`,
			r.IntN(1e9), r.IntN(1e4), 500*r.Float64(), r.IntN(100), cast.AppendTimestamp(nil, 1709633862000+int64(i)*37))
		rows[i], _ = fromJSON.Decode(nil, documents[i])
		lines[i] = NewEncoder(CSV, columns).Append(nil, rows[i])
	}
	var parser fastjson.Parser
	var row []value.Value
	var out []byte
	cases := map[string]func(i int){
		"decode-json": func(i int) { row, _ = fromJSON.Decode(row[:0], documents[i]) },
		"decode-csv":  func(i int) { row, _ = fromCSV.Decode(row[:0], lines[i]) },
		"encode-json": func(i int) { out = toJSON.Append(out[:0], rows[i]) },
		"fastjson": func(i int) {
			v, _ := parser.ParseBytes(documents[i])
			ms, _ := cast.ParseTimestamp(value.OfBytes(v.GetStringBytes("event_time")).Text())
			row = append(row[:0], value.OfInt(v.GetInt64("order_id")), value.OfBytes(v.GetStringBytes("customer")), value.OfBytes(v.GetStringBytes("sector")),
				value.OfFloat(v.GetFloat64("price")), value.OfInt(v.GetInt64("quantity")), value.OfInt(ms))
		},
	}
	rounds := map[string][]float64{}
	for b.Loop() {
		for name, run := range cases {
			start := time.Now()
			for i := range documents {
				run(i)
			}
			rounds[name] = append(rounds[name], float64(time.Since(start))/float64(len(documents)))
		}
	}
	for name, times := range rounds {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2], name+"-ns")
	}
}
