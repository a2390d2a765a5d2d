package nodetest

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/service/internal/shardscan"
)

// An idle shard shows that it is complete only with the heartbeats of its subscription, five seconds apart.
func TestAnIdleCopyWithFanOutIsNotBehind(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{}, 1)
		aws.lease(0, aws.fill(1, 10, time.Hour, 30*time.Hour)[0].Number) // it has expired
		aws.spec.FanOut = true
		w.check(b.tryMirror("m", aws.spec))
		b.awaitStatus("m", "it has caught up", caughtUp)
		time.Sleep(time.Minute)
		copied, _ := b.broker().Cluster().Metadata().Stream("s")
		for pause := range 5 {
			time.Sleep(time.Duration(pause) * time.Second)
			if warning, err := shardscan.Behind(w.ctx, b.broker(), copied, shardscan.Cursor{Shard: shardscan.AllShards}, 0); err != nil || warning != "" {
				t.Errorf("a query gets %q, %v", warning, err)
			}
			b.wantConsumers("lease table app 1+0  \n")
		}
	})
}
