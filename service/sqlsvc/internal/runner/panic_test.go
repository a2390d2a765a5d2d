package runner

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

func TestApplicationRestartsWithBackoffAfterAPanic(t *testing.T) {
	for name, useFunction := range map[string]func(*app.Application){
		"input":  func(a *app.Application) { a.Input.Processor = new(resource(app.Function, "f")) },
		"output": writeTo(app.Function, "f"),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Config{}, func(t *testing.T, w *world) {
				var broken atomic.Bool
				var panics atomic.Int32
				w.handler.respond = func(r source.EventRecord) (string, string) {
					if broken.Load() {
						panics.Add(1)
						panic("boom")
					}
					if name == "output" {
						w.Put("out", string(r.Data))
					}
					return "Ok", string(r.Data)
				}
				w.start("a", runningSum, useFunction)
				w.Put("in", "0,1")
				w.want("out", "0,1")

				broken.Store(true)
				w.Put("in", "0,2")
				w.wantProblem("a", "internal error: boom")
				time.Sleep(25 * time.Second) // attempts begin after 1, 3, 7, 15 and 31 seconds
				conditions := fmt.Sprint(w.runner.Conditions())
				if a := w.get("a"); a.Status != app.Running || panics.Load() != 5 || !strings.Contains(conditions, "will restart") {
					t.Fatalf("the application is %s after %d panics; conditions: %s", a.Status, panics.Load(), conditions)
				}

				broken.Store(false)
				if w.want("out", "0,1", "0,3"); len(w.runner.Conditions()) > 0 {
					t.Errorf("after the restart: %v", w.runner.Conditions())
				}
			})
		})
	}
}

func TestStartFailsAfterRepeatedPanics(t *testing.T) {
	simulate(t, Config{}, func(t *testing.T, w *world) {
		var panics atomic.Int32
		w.runner.cfg.Source.OpenObject = func(context.Context, string, string, string) (io.ReadCloser, error) {
			panics.Add(1)
			panic("boom")
		}
		logged := make(chan logsink.Entry, 10)
		w.runner.cfg.Logs = logsink.Func(func(e logsink.Entry) { logged <- e })
		w.start("a", `SELECT STREAM s.k, t.v FROM s_001 s JOIN t ON s.k = t.k`, withTable)
		if w.wantStopped("a", "internal error: boom"); panics.Load() != maxStartPanics {
			t.Errorf("it stopped after %d panics", panics.Load())
		}
		if e := <-logged; e.ARN != key("a").ARN() || !strings.Contains(e.Text, "is stopping: internal error: boom") {
			t.Errorf("its log has %+v", e)
		}
	})
}
