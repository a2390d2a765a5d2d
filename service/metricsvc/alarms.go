package metricsvc

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/metricsvc/internal/alarm"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/service/metricsvc/internal/usage"
)

func (s *metrics) newAlarms() *alarm.Manager {
	return alarm.New(s.env, alarm.Source{NewReader: func() alarm.ReadFunc { return s.newReader().Read }, Recorded: recorded})
}

// recorded reports whether a metric can have samples.
func recorded(m series.Metric) bool { return !cloudwatch.Reserved(m.Namespace) || usage.Recorded(m) }

// PausedByRestore returns the alarms in a data directory whose actions a restore has paused.
func PausedByRestore(read func(kv.Partition) ([]kv.Item, error), cluster string) ([]health.Paused, error) {
	return alarm.PausedByRestore(read, cluster)
}
