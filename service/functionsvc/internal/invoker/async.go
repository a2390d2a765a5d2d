package invoker

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// The retry policy of asynchronous invocations is the default of AWS Lambda.
const (
	eventRetries = 2
	maxEventAge  = 6 * time.Hour
)

// ReserveEvent takes memory for the payload of an asynchronous invocation, or fails with stream.CodeOverloaded.
func (v *Invoker) ReserveEvent(ref store.Ref, bytes int) (release func(), err error) {
	return v.events.reserve(ref.Unqualified(), bytes)
}

// EventMetrics returns the metrics that stored events share with those in memory.
func (v *Invoker) EventMetrics() (pending prometheus.Gauge, dropped prometheus.Counter) {
	return v.metrics.pendingEvents, v.metrics.droppedEvents
}

// Enqueue accepts an asynchronous invocation and keeps its payload. The event is held in memory
// only, so it is lost if the node stops. Package async uses it only when it cannot store the event.
func (v *Invoker) Enqueue(ctx context.Context, ref store.Ref, requestID string, payload []byte) error {
	release, err := v.ReserveEvent(ref, len(payload))
	if err != nil {
		return err
	}
	err = v.Runnable(ctx, ref)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.life.Err() != nil {
		err = errStopping
	}
	if err != nil {
		release()
		return err
	}
	v.metrics.pendingEvents.Inc()
	v.pending.Go(supervise.Func(v.life, func() {
		defer v.metrics.pendingEvents.Dec()
		defer release()
		if reason := v.deliver(ref, Request{ID: requestID, Payload: payload, Background: true}); reason != "" {
			v.metrics.droppedEvents.Inc()
			v.Log(ref, requestID, "The asynchronous event was dropped because "+reason+".")
		}
	}))
	return nil
}

// deliver invokes a function until it succeeds, or else returns the reason for giving up.
func (v *Invoker) deliver(ref store.Ref, req Request) (reason string) {
	ctx, cancel := context.WithTimeout(v.life, maxEventAge)
	defer cancel()
	failures := 0
	for pause := time.Duration(0); retry.Sleep(ctx, pause); {
		switch result, err := v.Invoke(ctx, ref, req); {
		case err != nil && stream.CodeOf(err) == stream.CodeNotFound:
			return "the function was deleted"
		case err != nil:
			pause = min(2*pause+time.Second, 5*time.Minute)
		case !result.Failed:
			return ""
		case failures == eventRetries:
			return "every attempt failed"
		default:
			failures++
			pause = time.Duration(failures) * time.Minute
		}
	}
	return "it expired or the node stopped"
}
