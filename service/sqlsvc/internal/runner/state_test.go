package runner

import (
	"bytes"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
)

func TestAnotherPlanDoesNotDiscardWindows(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		// Editing the code in the checkpoint has the effect of a release that plans it differently.
		replan := func(old, new string) {
			partition := checkpoint.Partition(w.get("a").ID)
			page, err := w.KV.Scan(t.Context(), partition, kv.Query{Range: kv.Prefix([]byte("s/"))})
			w.Must(err)
			edited := kv.Put{Key: page.Items[0].Key, Value: bytes.Replace(page.Items[0].Value, []byte(old), []byte(new), 1)}
			_, err = w.KV.Commit(t.Context(), partition, kv.Txn{Put: []kv.Put{edited}})
			w.Must(err)
			w.request("a", app.Starting, from(app.LastStoppedPoint))
		}
		w.start("a", runningSum)
		w.Put("in", "0,1")
		w.want("out", "0,1")
		w.request("a", app.Stopping)
		replan("SUM", "MAX")
		w.wantStopped("a", "plans this code differently")
		replan("MAX", "SUM")
		w.Put("in", "0,2")
		w.want("out", "0,1", "0,3")
	})
}

// Otherwise each application could grow to the node's whole budget at the same time.
func TestNodeBudgetAppliesWithinAStep(t *testing.T) {
	const memory = 4 << 20
	simulate(t, Config{Memory: memory}, func(t *testing.T, w *world) {
		const forest = `SELECT STREAM k, v FROM TABLE(RANDOM_CUT_FOREST(CURSOR(SELECT STREAM * FROM s_001), 100, 1000, 100000, 1))`
		w.Create("few", 1)
		w.start("small", forest, readFrom(app.Stream, "few"))
		for w.activity("small").StateBytes < memory/4 {
			before := len(w.Records("out"))
			w.Put("few", distinctKeys(before + 10)[before:]...)
			w.until("the scores", func() bool { return len(w.Records("out")) == before+10 })
		}
		w.start("burst", forest)
		w.Put("in", strings.Join(distinctKeys(1000), "\n"))
		if w.wantStopped("burst", "this one was the largest"); w.get("small").Status != app.Running {
			t.Errorf("the smaller application stopped: %+v", w.get("small"))
		}
	})
}

func TestUnreadInputIsAProblem(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		w.start("a", copyRows, func(a *app.Application) { a.Input.Parallelism, a.Outputs[0].Stream = 3, "S_003" })
		w.wantProblem("a", "nothing reads S_002, so")
	})
}

func TestCodeCountsAgainstTheNodeBudget(t *testing.T) {
	simulate(t, Config{Memory: 1 << 20}, func(t *testing.T, w *world) {
		long := copyRows + " WHERE v" + strings.Repeat(" + v", 600) + " > 0"
		w.start("first", long)
		w.until("the start", func() bool { return w.get("first").Status == app.Running })
		held := w.runner.budget.share.Used()
		w.start("second", long)
		w.wantStopped("second", "compiled code does not fit")
		if used := w.runner.budget.share.Used(); used != held || w.get("first").Status != app.Running {
			t.Errorf("%d bytes are in use, want %d; the first application is %s", used, held, w.get("first").Status)
		}
	})
}
