package poller

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
)

func TestTriggersUseNoReadQuota(t *testing.T) {
	simulate(t, func(w *world) {
		for range 8 { // a reader at 2 MiB/s would need more than two seconds
			w.Put("s", strings.Repeat("a", 1<<20-32))
			time.Sleep(time.Second)
		}
		w.connect(func(s *mapping.Spec) { s.BatchSize = 1 })
		w.start("a")
		w.expect(2, "a+( a+){7}")
		if s := w.Broker.ShardStats()[0]; s.ReadThrottles != 0 || s.ReadDelayMs != 0 {
			t.Errorf("got %+v", s)
		}
	}, func(c *broker.Config) { c.Quotas = true })
}
