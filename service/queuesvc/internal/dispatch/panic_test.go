package dispatch

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

func TestQueueIsLoadedAgainAfterAPanic(t *testing.T) {
	simulate(t, 2, func(t *testing.T, f *fixture) {
		f.Broker.Cluster().Supervisor().Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler)})
		var broken atomic.Bool
		cfg, lookup := f.m.cfg, f.m.cfg.Lookup
		cfg.Lookup = func(name string) (Queue, bool) {
			if broken.Load() {
				panic("planted")
			}
			return lookup(name)
		}
		f.m = New(cfg)
		for _, phase := range []string{"loading", "serving"} {
			data := f.put(3)
			synctest.Wait()
			broken.Store(true)
			if _, err := f.m.Receive(t.Context(), f.q, ReceiveRequest{Limit: 1}); !supervise.IsPanic(err) {
				t.Errorf("a panic while %s: %v", phase, err)
			}
			if synctest.Wait(); f.m.budget.Used() != 0 {
				t.Errorf("a panic while %s leaked %d bytes", phase, f.m.budget.Used())
			}
			broken.Store(false)
			f.ack(false, f.wantData(f.drain(false), data...))
		}
	})
}
