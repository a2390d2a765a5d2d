package poller

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
)

// windowEvent has the members that a tumbling window adds to an event.
type windowEvent struct {
	Window                                          struct{ Start, End time.Time }
	State                                           struct{ Seen string }
	IsFinalInvokeForWindow, IsWindowTerminatedEarly bool
}

// summary is "START-END=STATE" for a final invocation, with "!" if it is early, and otherwise empty.
func (e windowEvent) summary() string {
	if !e.IsFinalInvokeForWindow {
		return ""
	}
	text := fmt.Sprintf("%d-%d=%s", e.Window.Start.Unix()%3600, e.Window.End.Unix()%3600, e.State.Seen)
	if e.IsWindowTerminatedEarly {
		text += "!"
	}
	return text
}

type windowKey struct{}

// concatenate keeps the records of a window in its state. The record L makes the state too large, N gets
// a response without a state, and F makes the final invocation fail.
func concatenate(ctx context.Context, b batch) (invoker.Result, error) {
	e := ctx.Value(windowKey{}).(windowEvent)
	seen := e.State.Seen + strings.Join(b.data(), "")
	if e.IsFinalInvokeForWindow || strings.Contains(seen, "N") {
		return invoker.Result{Payload: []byte("null"), Failed: strings.Contains(seen, "F")}, nil
	}
	state := map[string]string{"seen": seen, "padding": strings.Repeat("x", strings.Count(seen, "L")*maxStateBytes)}
	response, err := json.Marshal(map[string]any{"state": state})
	return invoker.Result{Payload: response}, err
}

func (w *world) connectWindows(seconds int) *mapping.Mapping {
	w.handle(concatenate)
	return w.connect(func(s *mapping.Spec) {
		s.TumblingSeconds, s.BatchSize, s.MaxRetries, s.MaxAgeSeconds = seconds, 2, 1, 60
	})
}

func TestWindowsFollowArrivalTimes(t *testing.T) {
	simulate(t, func(w *world) {
		m := w.connectWindows(10)
		w.put("abc")
		w.expect(10, "")
		w.put("d")
		w.start("a")
		w.expect(2, "ab c 0-10=abc d")
		w.expectProgress(m, true, mapping.ResultOK)
		w.put("e")
		w.expect(25, "e 10-20=de") // and none for the empty window
		w.expectProgress(m, false, mapping.ResultOK)
	})
}

func TestLateRecordThatReopensAWindowIsCounted(t *testing.T) {
	simulate(t, func(w *world) {
		m := w.connectWindows(10)
		w.put("a")
		w.ahead = 15 * time.Second
		p, stop := w.start("a")
		w.expect(2, "a 0-10=a")
		w.put("b")
		w.expect(10, "b 0-10=b")
		w.put("c")
		w.expect(2, "c 10-20=c")
		if stop(); p.tasks[m.UUID].counters.reopened.Load() != 1 {
			w.t.Error("the reopened window was not counted once")
		}
	})
}

func TestWindowStateSurvivesAMove(t *testing.T) {
	simulate(t, func(w *world) {
		w.connectWindows(300)
		w.put("ab")
		_, stop := w.start("a")
		w.expect(2, "ab")
		stop()
		w.skip(290 * time.Second) // far beyond the maximum record age
		w.put("c")
		_, stop = w.start("b")
		w.expect(15, "ab c 0-300=abc")
		stop()
		w.start("c")
		w.expect(5, "")
	})
}

func TestReshardClosesTheWindow(t *testing.T) {
	simulate(t, func(w *world) {
		w.connectWindows(30)
		w.start("a")
		w.put("ab")
		w.expect(2, "ab")
		_, err := w.Broker.UpdateShardCount(w.t.Context(), "s", 2)
		w.Must(err)
		w.put("c")
		w.expect(10, "0-30=ab c")
		w.expect(22, "0-30=c")
	})
}

func TestLargeStateEndsTheWindowEarly(t *testing.T) {
	simulate(t, func(w *world) {
		w.connectWindows(10)
		w.put("aLb")
		w.start("a")
		w.expect(13, "aL 0-10=aL! b 0-10=b")
	})
	b := budget{share: memory.NewShare(4 * maxStateBytes)}
	if !b.resizeState(0, maxStateBytes) || b.resizeState(0, maxStateBytes) || !b.resizeState(0, 100) {
		t.Error("only a large state must end its window when memory is short")
	}
}

func TestWindowFailuresUseRetries(t *testing.T) {
	simulate(t, func(w *world) {
		m := w.connectWindows(10)
		w.put("abNcF")
		w.start("a")
		w.expect(15, "ab Nc Nc F 0-10=abF 0-10=abF")
		w.expectReports("/RetryAttemptsExhausted/2 Nc/RetryAttemptsExhausted/2")
		w.expectProgress(m, false, resultFailed)
	})
}
