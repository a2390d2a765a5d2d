package runner

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

// A second runner plays a node that wrongly believes that it leads, so the two keep fencing each other.
func TestExactlyOnceWithCrashesAndARival(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", runningSum)
		w.run(New(w.runner.cfg))
		rng, sums := rand.New(rand.NewPCG(1, 1)), map[int]int{}
		var want []string
		for range 150 {
			var rows []string
			for range 1 + rng.IntN(30) {
				k, v := rng.IntN(50), rng.IntN(100)
				sums[k] += v
				rows, want = append(rows, fmt.Sprint(k, ",", v)), append(want, fmt.Sprint(k, ",", sums[k]))
			}
			if w.Put("in", rows...); rng.IntN(5) == 0 {
				w.crash("a")
			}
			time.Sleep(time.Duration(rng.IntN(400)) * time.Millisecond)
		}
		w.want("out", want...)
	})
}

func TestWindowLargerThanATransaction(t *testing.T) {
	rows := distinctKeys(kv.MaxTxnOperations + 1)
	for name, interrupt := range map[string]func(*world){
		"crash":  func(w *world) { w.crash("a") },
		"update": func(w *world) { w.request("a", app.Stopping, func(a *app.Application) { a.Code = pump(copyRows) }) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Config{Memory: 4 << 20, BacklogBytes: 1000}, func(t *testing.T, w *world) {
				w.start("a", windowSum, writeTo(app.Stream, "late"))
				w.Put("in", strings.Join(rows, "\n"))
				w.wantProblem("a", "back-pressure")
				interrupt(w)
				head, err := w.KV.Get(t.Context(), checkpoint.Partition(w.get("a").ID), []byte("head"))
				if w.Must(err); !strings.Contains(string(head.Value), "partial") {
					t.Fatalf("the step was not interrupted: %s", head.Value)
				}
				if w.Create("late", 1); name == "update" {
					w.request("a", app.Starting, from(app.LastStoppedPoint))
				}
				w.want("late", rows...)
			})
		})
	}
}

func TestRecoveryDoesNotReadTheSource(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", `SELECT STREAM k, SUM(v) FROM s_001 WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '20' SECOND)`)
		rows := distinctKeys(400)
		for _, part := range [][]string{rows[:390], rows[390:]} {
			w.Put("in", part...)
			time.Sleep(2 * commitDelay)
		}
		w.Must(w.Broker.DeleteStream(t.Context(), "in", true))
		w.crash("a")
		w.want("out", rows...)
		w.wantProblem("a", "does not exist")
		w.Create("in", 1)
		w.until("the end of the problem", func() bool { return len(w.activity("a").Problems) == 0 })
	})
}

func TestStartsAndUpdates(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		var want []string
		expect := func(rows ...string) { t.Helper(); want = append(want, rows...); w.want("out", want...) }
		restart := func(p app.Position, meanwhile string) {
			w.request("a", app.Stopping)
			w.Put("in", meanwhile)
			w.request("a", app.Starting, from(p))
		}
		w.Put("in", "0,1")
		w.start("a", runningSum)
		expect("0,1")
		restart(app.LastStoppedPoint, "0,2")
		expect("0,3")
		restart(app.TrimHorizon, "0,4")
		expect("0,1", "0,3", "0,7")
		restart(app.Now, "0,8")
		w.Put("in", "0,16")
		expect("0,16")

		w.request("a", app.Updating, func(a *app.Application) { a.Code += "CREATE STREAM other (x INTEGER);" })
		w.Put("in", "0,32")
		expect("0,48")
		w.Create("next", 1)
		w.Put("next", "0,1000")
		w.request("a", app.Updating, readFrom(app.Stream, "next"))
		w.Put("next", "0,1")
		expect("0,49")

		partition := checkpoint.Partition(w.get("a").ID)
		w.request("a", app.Deleting)
		time.Sleep(time.Second)
		if page, err := w.KV.Scan(t.Context(), partition, kv.Query{}); err != nil || len(page.Items) > 0 || len(w.runner.Local()) > 0 {
			t.Errorf("%d rows remain after the deletion; error %v", len(page.Items), err)
		}
	})
}

func TestReferenceTableChangesOnlyWithAnUpdate(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.Put("in", "1,0")
		w.start("a", `SELECT STREAM s.k, t.v FROM s_001 s JOIN t ON s.k = t.k`, withTable)
		w.wantProblem("a", "cannot load table T from s3://b/t")
		w.objects.Store("t", "k,v\n1,10\n")
		if w.want("out", "1,10"); w.activity("a").ErrorRows != 1 {
			t.Error("the header was not reported")
		}
		w.objects.Store("t", "1,20\n")
		w.crash("a")
		w.Put("in", "1,0")
		w.want("out", "1,10", "1,10")
		w.request("a", app.Updating)
		w.Put("in", "1,0")
		w.want("out", "1,10", "1,10", "1,20")
	})
}

func TestUnreadableCheckpointStopsTheApplication(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", copyRows)
		for _, prefix := range []string{"l/", "s/"} {
			_, err := w.KV.Commit(t.Context(), checkpoint.Partition(w.get("a").ID), kv.Txn{DeleteRanges: []kv.Range{kv.Prefix([]byte(prefix))}})
			w.Must(err)
			w.crash("a")
			w.wantStopped("a", "cannot resume from the checkpoint")
			w.request("a", app.Starting, from(app.Now))
		}
		w.Put("in", "1,1")
		w.want("out", "1,1")
	})
}

func TestStartFromNowThroughANodeWithAFastClock(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", copyRows, from(app.Now), func(a *app.Application) { a.Run.FromMs += 500 })
		w.Put("in", "1,1")
		w.want("out", "1,1")
	})
}

func TestLargeStepsFitIntoTransactions(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		rows := distinctKeys(2 * kv.MaxTxnOperations)
		w.start("a", copyRows)
		w.Put("in", strings.Join(rows, "\n"))
		w.want("out", rows...)
	})
}

func TestCorrectedCodeGetsPastAStepThatFailedHalfway(t *testing.T) {
	simulate(t, Config{Memory: 200_000}, func(t *testing.T, w *world) {
		w.start("a", runningSum)
		w.Put("in", strings.Join(distinctKeys(20_000), "\n"))
		w.wantStopped("a", "limit")
		time.Sleep(time.Second)
		before := w.lines("out")
		if len(before) == 0 {
			t.Fatal("the step committed nothing before it failed")
		}
		w.request("a", app.Starting, from(app.LastStoppedPoint), func(a *app.Application) { a.Code = pump(copyRows + " WHERE k = 19999") })
		w.want("out", append(before, "19999,1")...)
	})
}
