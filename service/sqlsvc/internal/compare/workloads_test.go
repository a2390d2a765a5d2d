//go:build real && linux

package compare

import (
	"fmt"
	"math/rand/v2"
)

// A workload is one query in both dialects. Both take a row's time from its TS column.
type workload struct {
	name   string
	rows   int    // in one round
	input  string // only the columns that the query reads, so that both systems skip the others
	output string
	runnel string
	flink  string
}

var workloads = []workload{
	{
		name:   "filter",
		rows:   1_000_000,
		input:  "TS BIGINT, ID BIGINT, CUSTOMER VARCHAR(16), CENTS INTEGER, QUANTITY INTEGER, KIND VARCHAR(8)",
		output: "ID BIGINT, CUSTOMER VARCHAR(16), TOTAL INTEGER",
		runnel: `SELECT STREAM ID, UPPER(CUSTOMER), CENTS * QUANTITY FROM EVENTS_001 WHERE KIND = 'order' AND CENTS >= 5000`,
		flink:  `SELECT ID, UPPER(CUSTOMER), CENTS * QUANTITY FROM EVENTS WHERE KIND = 'order' AND CENTS >= 5000`,
	},
	{
		name:   "tumbling",
		rows:   700_000,
		input:  "TS BIGINT, CUSTOMER VARCHAR(16), CENTS INTEGER",
		output: "CUSTOMER VARCHAR(16), N BIGINT, TOTAL BIGINT, LARGEST INTEGER",
		runnel: `SELECT STREAM CUSTOMER, COUNT(*), SUM(CENTS), MAX(CENTS) FROM EVENTS_001 e
			GROUP BY CUSTOMER, STEP(e.ROWTIME BY INTERVAL '10' SECOND)`,
		flink: `SELECT CUSTOMER, COUNT(*), SUM(CENTS), MAX(CENTS)
			FROM TABLE(TUMBLE(TABLE EVENTS, DESCRIPTOR(T), INTERVAL '10' SECOND))
			GROUP BY CUSTOMER, window_start, window_end`,
	},
	{
		name:   "sliding",
		rows:   300_000,
		input:  "TS BIGINT, CUSTOMER VARCHAR(16), CENTS INTEGER",
		output: "CUSTOMER VARCHAR(16), N BIGINT, TOTAL BIGINT",
		runnel: `SELECT STREAM CUSTOMER, COUNT(*) OVER w, SUM(CENTS) OVER w FROM EVENTS_001
			WINDOW w AS (PARTITION BY CUSTOMER RANGE INTERVAL '10' SECOND PRECEDING)`,
		flink: `SELECT CUSTOMER, COUNT(*) OVER w, SUM(CENTS) OVER w FROM EVENTS
			WINDOW w AS (PARTITION BY CUSTOMER ORDER BY T RANGE BETWEEN INTERVAL '10' SECOND PRECEDING AND CURRENT ROW)`,
	},
	{
		name:   "join",
		rows:   300_000,
		input:  "TS BIGINT, ID BIGINT, CUSTOMER VARCHAR(16), CENTS INTEGER, KIND VARCHAR(8)",
		output: "ID BIGINT, CUSTOMER VARCHAR(16), OWED INTEGER",
		runnel: `SELECT STREAM o.ID, o.CUSTOMER, o.CENTS - p.CENTS
			FROM (SELECT STREAM * FROM EVENTS_001 WHERE KIND = 'order') OVER w AS o
			JOIN (SELECT STREAM * FROM EVENTS_001 WHERE KIND = 'payment') OVER w AS p ON o.ID = p.ID
			WINDOW w AS (RANGE INTERVAL '10' SECOND PRECEDING)`,
		flink: `SELECT o.ID, o.CUSTOMER, o.CENTS - p.CENTS
			FROM (SELECT * FROM EVENTS WHERE KIND = 'order') AS o
			JOIN (SELECT * FROM EVENTS WHERE KIND = 'payment') AS p ON o.ID = p.ID
			AND p.T BETWEEN o.T - INTERVAL '10' SECOND AND o.T + INTERVAL '10' SECOND`,
	},
}

func (w workload) runnelScript() string {
	return fmt.Sprintf("CREATE STREAM RESULTS (%s); CREATE PUMP P AS INSERT INTO RESULTS %s", w.output, w.runnel)
}

func (w workload) flinkScript() string {
	const pipe = "WITH ('connector' = 'pipe', 'format' = 'json')"
	columns := w.input
	if w.name != "filter" { // Flink would compute watermarks even for a query that needs none.
		columns += ", T AS TO_TIMESTAMP_LTZ(TS, 3), WATERMARK FOR T AS T"
	}
	return fmt.Sprintf("CREATE TABLE EVENTS (%s) %s; CREATE TABLE RESULTS (%s) %s; INSERT INTO RESULTS %s",
		columns, pipe, w.output, pipe, w.flink)
}

// appendEvents appends n lines of JSON, starting with event number first. Orders and payments of
// 1,000 customers alternate, one each millisecond. A payment names an order of the last 12 seconds.
func appendEvents(b []byte, first, n int) []byte {
	const startMs = 1_709_632_800_000
	r := rand.New(rand.NewPCG(1, uint64(first)))
	for i := first; i < first+n; i++ {
		kind, id := "order", 1_000_000+i/2
		if i%2 == 1 {
			kind, id = "payment", id-r.IntN(6000)
		}
		b = fmt.Appendf(b, `{"TS":%d,"KIND":"%s","ID":%d,"CUSTOMER":"customer-%d","CENTS":%d,"QUANTITY":%d,"PAGE":"/products/%d","MOBILE":%t}`+"\n",
			startMs+int64(i), kind, id, r.IntN(1000), r.IntN(10_000), 1+r.IntN(9), r.IntN(100_000), r.IntN(2) == 0)
	}
	return b
}
