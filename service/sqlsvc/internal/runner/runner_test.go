package runner

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

func (w *world) metric(name, application string) float64 {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(w.runner.Collectors()...)
	families, err := registry.Gather()
	w.Must(err)
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == "runnel_sql_"+name && m.Label[0].GetValue() == application {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return -1
}

func TestBackPressurePausesTheInput(t *testing.T) {
	simulate(t, Config{Memory: 1 << 20, BacklogBytes: 1000}, func(t *testing.T, w *world) {
		rows := distinctKeys(5000)
		for part := range slices.Chunk(rows, 500) {
			w.Put("in", part...)
		}
		w.start("a", copyRows, writeTo(app.Stream, "late"))
		w.wantProblem("a", "stream/late does not exist")
		time.Sleep(10 * time.Second)
		if read, lag := w.metric("input_records_total", "a"), w.metric("lag_seconds", "a"); read >= 5000 || lag < 9 {
			t.Errorf("a blocked application has read %v records and lags by %v s", read, lag)
		}
		w.Create("late", 1)
		w.want("late", rows...)
		for name, want := range map[string]float64{"output_rows_total": 5000, "lag_seconds": 0, "problems": 0, "failed": 0} {
			if got := w.metric(name, "a"); got != want {
				t.Errorf("%s is %v, want %v", name, got, want)
			}
		}
	})
}

func TestIdleApplicationWritesNothing(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		entries := func() (n uint64) {
			for _, r := range w.Broker.Cluster().Replicas() {
				n += r.Raft.Applied()
			}
			return n
		}
		perMinute := func() uint64 {
			before := entries()
			time.Sleep(time.Minute)
			return entries() - before
		}
		own := perMinute() // of the broker, which advances its groups' times
		if w.KV.InUse() {
			t.Error("a runner without applications has used the store")
		}
		w.start("a", windowSum, func(a *app.Application) { a.Run.ArrivalTime = true })
		w.Put("in", "1,1")
		w.want("out", "1,1")
		if got := perMinute(); got > own {
			t.Errorf("%d log entries while idle, and %d without the application", got, own)
		}
	})
}

func TestLimitsStopOnlyOneApplication(t *testing.T) {
	simulate(t, Config{StateLimit: 100_000}, func(t *testing.T, w *world) {
		w.Create("other", 1)
		other := writeTo(app.Stream, "other")
		w.objects.Store("t", strings.Repeat("1,1\n", 20_000))
		w.start("healthy", copyRows)
		w.start("state", windowSum, other)
		w.start("table", `SELECT STREAM s.k, t.v FROM s_001 s JOIN t ON s.k = t.k`, withTable, other)
		w.start("restored", copyRows, writeTo(app.Function, "f"), func(a *app.Application) { a.Run.Cluster = "original" })
		rows := distinctKeys(5000)
		w.Put("in", strings.Join(rows, "\n"))
		w.wantStopped("state", "limit")
		w.wantStopped("table", "larger than the limit of 50000 bytes")
		w.wantStopped("restored", "restored from a backup")
		if w.want("out", rows...); w.metric("failed", "state") != 1 {
			t.Error("the failure has no metric")
		}
		w.request("state", app.Starting, from(app.LastStoppedPoint), func(a *app.Application) { a.Code = pump(copyRows) })
		w.want("other", rows...)
	})
}

func TestNodeBudgetStopsTheLargestApplication(t *testing.T) {
	const memory = 400_000
	simulate(t, Config{Memory: memory}, func(t *testing.T, w *world) {
		grow := func(name string, bytes int64) {
			w.Create(name, 1)
			w.start(name, runningSum, readFrom(app.Stream, name))
			for rows := range slices.Chunk(distinctKeys(10_000), 50) {
				w.Put(name, rows...)
				if time.Sleep(200 * time.Millisecond); w.activity(name).StateBytes > bytes {
					return
				}
			}
			t.Fatalf("%s did not grow: %+v", name, w.get(name))
		}
		grow("large", memory*0.7)
		if ok := w.runner.budget.share.TryAcquire(memory * 0.4); ok {
			t.Error("a preview got memory that is in use")
		}
		grow("small", memory*0.3)
		w.wantStopped("large", "this one was the largest")
		if ok := w.runner.budget.share.TryAcquire(memory * 0.4); !ok || w.get("small").Status != app.Running {
			t.Error("the memory of the stopped application was not released")
		}
	})
}

func TestPreprocessor(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		var repaired atomic.Bool
		w.handler.respond = func(r source.EventRecord) (string, string) {
			if !repaired.Load() {
				return "Broken", ""
			}
			result, data, _ := strings.Cut(string(r.Data), " ")
			return result, data
		}
		w.Put("in", "Ok 1,1\n2,2", "Dropped 3,3", "ProcessingFailed 4,4", "Ok 5,5")
		w.start("a", copyRows, func(a *app.Application) { a.Input.Processor = new(resource(app.Function, "f")) })
		w.wantProblem("a", `has result "Broken"`)
		repaired.Store(true)
		w.want("out", "1,1", "2,2", "5,5")
		if a := w.activity("a"); a.ErrorRows != 1 || a.InputRecords != 4 || a.Preprocessor.DroppedRecords != 1 || len(a.Problems) > 0 {
			t.Errorf("%+v", a)
		}
	})
}

func TestFunctionOutputSurvivesACrash(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		var repaired atomic.Bool
		w.handler.respond = func(r source.EventRecord) (string, string) {
			if !repaired.Load() || r.Data[0] == '1' && r.Output.RetryHint < 2 {
				return "DeliveryFailed", ""
			}
			w.Put("out", fmt.Sprintf("%c after %d", r.Data[0], r.Output.RetryHint))
			return "Ok", ""
		}
		w.start("a", copyRows, writeTo(app.Function, "f"))
		w.Put("in", "1,1", "2,2")
		w.wantProblem("a", "DeliveryFailed for 2 records")
		w.crash("a")
		time.Sleep(time.Millisecond)
		repaired.Store(true)
		w.want("out", "2 after 0", "1 after 2")
		w.crash("a")
		w.want("out", "2 after 0", "1 after 2")
	})
}

func TestDeliveryStreams(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		create := func(name, from string) (hidden string) {
			w.Must(w.Broker.CreateDelivery(t.Context(), broker.DeliverySpec{Name: name, Source: from, Definition: []byte("{}")}))
			d, err := w.Broker.LookupDelivery(name)
			w.Must(err)
			return d.Source
		}
		in := create("direct", "")
		w.start("a", copyRows, readFrom(app.Delivery, "direct"), writeTo(app.Delivery, "late"))
		w.Put(in, "1,1")
		held := func(want uint64) func() bool {
			return func() bool {
				g, err := w.Broker.ConsumerGroup(t.Context(), in, "sql-"+w.get("a").ID)
				return err == nil && len(g.Shards) == 1 && g.Shards[0].LagRecords == want
			}
		}
		w.wantProblem("a", "deliverystream/late does not exist")
		w.until("the hold on the record", held(1))
		w.want(create("late", ""), "1,1")
		w.until("the release of the record", held(0))
		w.request("a", app.Deleting)
		if groups, _, err := w.Broker.ConsumerGroups(t.Context(), in, "", 10); err != nil || len(groups) > 0 {
			t.Errorf("groups after the deletion: %v, %v", groups, err)
		}

		create("indirect", "in")
		w.start("b", copyRows, readFrom(app.Delivery, "indirect"), writeTo(app.Delivery, "indirect"))
		w.wantProblem("b", "another data stream than when access was checked")
		w.wantProblem("b", "accepts no records")
	})
}

func TestOutputKeysAndOversizedRows(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", "", func(a *app.Application) {
			a.Input.Schema.Columns, a.Outputs[0].Format = []format.Column{{Name: "T", Type: "VARCHAR"}}, format.JSON
			a.Code = `CREATE STREAM o (partition_key VARCHAR, b VARCHAR, c VARCHAR); CREATE PUMP p AS INSERT INTO o SELECT STREAM t, t, t FROM s_001`
		})
		w.Put("in", strings.Repeat("\x01", 65_000), strings.Repeat("é", 300))
		w.until("the output", func() bool { return len(w.Records("out")) > 0 })
		if got := w.Records("out"); len(got) != 1 || got[0].PartitionKey != strings.Repeat("é", 256) || w.activity("a").ErrorRows != 1 {
			t.Errorf("%d records, the first with key %q; %+v", len(got), got[0].PartitionKey, w.activity("a"))
		}
	})
}

func TestTail(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", `SELECT STREAM k, 0 FROM s_001 WHERE k < 0`)
		if err := w.runner.Tail(t.Context(), w.get("a"), "o", nil); stream.CodeOf(err) != stream.CodeNotFound || !strings.Contains(err.Error(), "S_001") {
			t.Errorf("an unknown stream: %v", err)
		}
		calls := 0
		err := w.runner.Tail(t.Context(), w.get("a"), "S_001", func(b TailBatch) error {
			switch calls++; calls {
			case 1:
				w.Put("in", strings.Join(distinctKeys(tapRows+5), "\n"))
				time.Sleep(time.Second)
			case 2:
				if first := b.Rows[0].Values; b.Skipped != 5 || len(b.Rows) != tapRows || first[0].Int() != 5 || first[1].Int() != 1 {
					t.Errorf("%d rows after %d skipped, starting with %d,%d", len(b.Rows), b.Skipped, first[0].Int(), first[1].Int())
				}
				w.request("a", app.Updating)
				w.Put("in", "1,1")
			}
			return nil
		})
		if calls != 2 || stream.CodeOf(err) != stream.CodeUnavailable {
			t.Errorf("after an update: %d batches, %v", calls, err)
		}
	})
}

func TestBlockedApplicationsShareTheBuffers(t *testing.T) {
	simulate(t, Config{Memory: 16 << 20, BacklogBytes: 1}, func(t *testing.T, w *world) {
		for part := range slices.Chunk(distinctKeys(20_000), 500) {
			w.Put("in", part...)
		}
		for i := range 12 {
			w.start(fmt.Sprint(i), copyRows, writeTo(app.Stream, "missing"))
			w.wantProblem(fmt.Sprint(i), "back-pressure")
		}
		if rows := w.activity("11").OutputRows; rows > checkpoint.MaxRecords*2/3 {
			t.Errorf("the twelfth blocked application holds %d rows", rows)
		}
	})
}

// An application that has read all of its input holds its buffers until its output is committed.
func TestBlockedApplicationsShareTheBuffersAfterCatchingUp(t *testing.T) {
	simulate(t, Config{Memory: 16 << 20, BacklogBytes: 1}, func(t *testing.T, w *world) {
		const caughtUp = 11
		w.Put("in", "1,1") // fills the backlog of each application
		for i := range caughtUp {
			w.start(fmt.Sprint(i), copyRows, writeTo(app.Stream, "late"))
		}
		time.Sleep(time.Second) // so that the second record needs a commit of its own
		w.Put("in", "2,2")
		for i := range caughtUp {
			w.wantProblem(fmt.Sprint(i), "back-pressure")
		}
		if busy := w.runner.budget.busy.Load(); busy != caughtUp {
			t.Errorf("%d of %d blocked applications count as busy", busy, caughtUp)
		}

		w.Create("long", 1)
		for part := range slices.Chunk(distinctKeys(20_000), 500) {
			w.Put("long", part...)
		}
		w.start("behind", copyRows, readFrom(app.Stream, "long"), writeTo(app.Stream, "missing"))
		w.wantProblem("behind", "back-pressure")
		if rows := w.activity("behind").OutputRows; rows > checkpoint.MaxRecords*2/3 {
			t.Errorf("the twelfth blocked application holds %d rows", rows)
		}

		// Both an abandoned commit and a completed one return the application's share.
		w.request("behind", app.Deleting)
		w.Create("late", 1)
		w.until("the release of all shares", func() bool { return w.runner.budget.busy.Load() == 0 })
	})
}
