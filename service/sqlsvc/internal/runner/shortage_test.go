package runner

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
)

func TestApplicationWaitsOutAShortageOfMemory(t *testing.T) {
	for name, query := range map[string]string{"state": runningSum, "code": runningSum + " WHERE v" + strings.Repeat(" + v", 800) + " > 0"} {
		t.Run(name, func(t *testing.T) {
			plan := memory.NewPlan(memory.Least, 0)
			simulate(t, Config{Plan: plan}, func(t *testing.T, w *world) {
				rows := distinctKeys(8000)
				w.start("a", query)
				w.Put("in", "0,1")
				w.want("out", "0,1")
				plan.Share(memory.Subscriptions).Add(plan.Heap())
				if name == "code" {
					rows = rows[:2]
					w.crash("a")
				}
				w.Put("in", strings.Join(rows[1:], "\n"), "0,1")
				w.wantProblem("a", "waits for memory")
				time.Sleep(10 * time.Second)
				conditions, held := fmt.Sprint(w.runner.Conditions()), plan.Share(memory.SQL).Used()
				if a := w.get("a"); a.Status != app.Running || held != 0 || !strings.Contains(conditions, "waits for memory") {
					t.Fatalf("the application is %s and holds %d bytes; conditions: %s", a.Status, held, conditions)
				}
				plan.Share(memory.Subscriptions).Release(plan.Heap())
				if w.want("out", append(rows, "0,2")...); len(w.runner.Conditions()) > 0 {
					t.Errorf("after the shortage: %v", w.runner.Conditions())
				}
			})
		})
	}
}

func TestApplicationDoesNotWaitForLogsAndMetrics(t *testing.T) {
	plan := memory.NewPlan(memory.Least, 0)
	simulate(t, Config{Plan: plan}, func(t *testing.T, w *world) {
		for _, use := range []memory.Use{memory.FunctionLogs, memory.Metrics, memory.Crawlers} {
			plan.Share(use).Set(plan.Share(use).Capacity())
		}
		rows := distinctKeys(8000)
		w.start("a", runningSum)
		w.Put("in", strings.Join(rows, "\n"))
		w.want("out", rows...)
		if plan.Share(memory.FunctionLogs).Excess() == 0 || plan.Share(memory.Metrics).Excess() == 0 {
			t.Errorf("logs and metrics are not asked to shrink: %+v", plan.Usage())
		}
	})
}
