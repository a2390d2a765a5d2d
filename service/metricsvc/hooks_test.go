package metricsvc

import (
	"log/slog"
	"testing"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/metricsvc/internal/usage"
	"github.com/runnel-io/runnel/stream"
)

func TestPanicInAHookDoesNotReachThePut(t *testing.T) {
	for _, disabled := range [][]string{nil, {supervise.Metrics}} {
		var s supervise.Supervisor
		s.Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler), Disabled: disabled})
		withoutClock := &Recorder{Meter: usage.NewMeter(stream.Realm{}, nil, nil, s.Service(supervise.Metrics))}
		withoutClock.StreamPut("s", make([]stream.PutRecord, 1), make([]stream.PutResult, 1), nil)
		if got := s.Conditions(); len(got) != 1-len(disabled) {
			t.Errorf("with %v disabled: conditions %v", disabled, got)
		}
	}
}
