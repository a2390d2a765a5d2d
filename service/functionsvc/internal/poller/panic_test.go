package poller

import (
	"context"
	"log/slog"
	"testing"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
)

func TestMappingResumesAfterAPanic(t *testing.T) {
	simulate(t, func(w *world) {
		supervisor := w.Broker.Cluster().Supervisor()
		supervisor.Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler)})
		w.connect(nil)
		w.start("a")
		w.put("a")
		w.expect(5, "a")
		w.handle(func(context.Context, batch) (invoker.Result, error) {
			w.handle(succeed)
			panic("planted")
		})
		w.put("b")
		w.expect(5, "b b")
		if c := supervisor.Conditions(); len(c) != 1 {
			w.t.Errorf("conditions %v", c)
		}
	})
}
