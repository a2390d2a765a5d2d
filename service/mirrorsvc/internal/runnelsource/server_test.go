package runnelsource

import (
	"errors"
	"testing"

	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
)

func TestDelayedCallsDoNotUndoAStop(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		of := w.describe("s")
		w.Must(w.source.StopWrites(w.ctx, of))
		delayed := &mirrorv1.SetWritesRequest{Stream: "s", Identity: of.Identity, Epoch: 1}
		w.Must(w.source.AllowWrites(w.ctx, of))
		w.Put("s", "a")
		w.Must(w.source.StopWrites(w.ctx, of))
		if _, err := w.server.SetWrites(w.ctx, delayed); !errors.Is(err, errOvertaken) {
			t.Errorf("allowing writes: got %v", err)
		}
		if _, err := w.server.SetStandby(w.ctx, &mirrorv1.SetStandbyRequest{Stream: "s", Identity: of.Identity}); !errors.Is(err, errOvertaken) {
			t.Errorf("resuming the standby's resources: got %v", err)
		}
	})
}
