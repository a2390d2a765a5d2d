package nodetest

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
)

func TestRecordsThatTheSourceShowsLateAreReported(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		m := newMove(w, awsmodel.Options{}, 1)
		expect := func(what string, records float64, warnings int) {
			t.Helper()
			m.awaitCopied()
			time.Sleep(10 * time.Second)
			if n := m.servers[0].metric(`runnel_mirror_late_records_total{mirror="m",stream="orders"}`); n != records {
				t.Errorf("%s: the counter is %v, want %v", what, n, records)
			}
			if n := strings.Count(w.log.String(), "time windows count them as later"); n != warnings {
				t.Errorf("%s: %d warnings, want %d", what, n, warnings)
			}
		}
		put := func(age time.Duration, count int) {
			m.aws.Ago(age)
			for range count {
				m.orders.Put("k", nil)
			}
			m.aws.Ago(0)
		}
		put(time.Hour, 1)
		m.begin(false)
		expect("the backlog", 0, 0)
		put(2*time.Second, 1)
		expect("a usual delay", 0, 0)
		put(9*time.Second, 2)
		expect("late records", 2, 1)
		put(9*time.Second, 1)
		expect("another soon after", 3, 1)
		time.Sleep(time.Minute)
		put(30*time.Second, 1)
		expect("another after a minute", 4, 2)
	})
}
