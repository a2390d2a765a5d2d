package poller

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/internal/mirrored"
)

const (
	// maxStateBytes is the size above which a state ends its window early.
	maxStateBytes = 1 << 20
	// windowMemberBytes is enough for the members that a window adds to an event, except for its state.
	windowMemberBytes = 1 << 10
	// closeDelay is how long the window of a quiet shard stays open after its end, for records that
	// were stamped by a slower clock or are still being replicated.
	closeDelay = 2 * time.Second
	// copyPoll is how often an overdue window checks whether a mirror has copied all its records.
	copyPoll = time.Second

	emptyState = "{}"
)

// window is a tumbling window for which the function has returned a state.
//
// The state is never stored. As in Lambda, the checkpoint stays at the window's first record until the
// final invocation has succeeded, so the next holder of the shard computes the state again from the stream.
type window struct {
	first, last record // without their data
	records     int
	state       []byte
	early       bool        // the state is too large to keep
	final       failedBatch // the failures of the final invocation
}

// windowEndMs returns the end of the tumbling window that contains an arrival time, or 0 without windows.
func (m *member) windowEndMs(arrivedMs int64) int64 {
	lengthMs := int64(m.def.TumblingSeconds) * 1000
	if lengthMs == 0 {
		return 0
	}
	return (arrivedMs/lengthMs + 1) * lengthMs
}

// batchLimit returns the bytes that an event has for records.
func (m *member) batchLimit() int {
	if m.def.TumblingSeconds == 0 {
		return maxBatchBytes
	}
	return maxBatchBytes - maxStateBytes - windowMemberBytes
}

// payload returns the event for a batch or, without records, for the final invocation of the open window.
func (l *lane) payload(batch []record) []byte {
	if l.def.TumblingSeconds == 0 {
		return event(batch, nil)
	}
	w := l.window
	if w == nil {
		w = &window{first: batch[0], state: []byte(emptyState)}
	}
	end := time.UnixMilli(l.windowEndMs(w.first.arrivedMs)).UTC()
	start := end.Add(-time.Duration(l.def.TumblingSeconds) * time.Second)
	return event(batch, fmt.Appendf(nil,
		`,"window":{"start":%q,"end":%q},"state":%s,"shardId":%q,"eventSourceARN":%s,"isFinalInvokeForWindow":%t,"isWindowTerminatedEarly":%t`,
		start.Format(time.RFC3339), end.Format(time.RFC3339), w.state, l.lease.Shard, quote(l.def.StreamARN), len(batch) == 0, w.early))
}

// aggregate adds records that the function has processed to the window, which it opens if necessary.
func (l *lane) aggregate(processed []record, response []byte) error {
	var body struct{ State json.RawMessage }
	switch {
	case json.Unmarshal(response, &body) != nil || body.State == nil:
		return errors.New(`with a tumbling window, the response must be a JSON object with the member "state"`)
	case len(body.State) > maxBatchBytes-windowMemberBytes:
		return errors.New("the state is too large for an event")
	case string(body.State) == "null": // an empty map in Go and Java
		body.State = []byte(emptyState)
	}
	if endMs := l.windowEndMs(processed[0].arrivedMs); l.window == nil && endMs <= l.closedEndMs {
		l.counters.reopened.Add(1)
		l.warn("a late record has opened a tumbling window again, with an empty state", "shard", l.lease.Shard, "windowEnd", time.UnixMilli(endMs).UTC())
	}
	w := cmp.Or(l.window, &window{first: processed[0].withoutData()})
	fits := l.budget.resizeState(len(w.state), len(body.State))
	w.last, w.records = processed[len(processed)-1].withoutData(), w.records+len(processed)
	w.state, w.early = body.State, !fits || len(body.State) > maxStateBytes
	l.window = w
	return nil
}

// withoutData returns a copy that keeps only what identifies the record.
func (r record) withoutData() record {
	r.json = bytes.Clone(r.json[:len(recordPrefix)+len(sequencePrefix)+len(r.sequence())])
	return r
}

// closeWindowBefore makes the final invocation of the open window, unless a record that arrives at the
// given time would still belong to it.
func (l *lane) closeWindowBefore(arrivedMs int64) error {
	w := l.window
	if w == nil || !w.early && arrivedMs < l.windowEndMs(w.first.arrivedMs) {
		return nil
	}
	var err error
	switch {
	case l.polling.Err() != nil:
		err = l.polling.Err()
	case l.exhausted(&w.final):
		err = l.discardWindow(retriesExhausted)
	case w.final.attempts > 0 && l.countExpired([]record{w.last}) > 0:
		err = l.discardWindow(ageExceeded)
	default:
		err = l.invokeFinal()
	}
	if err == nil {
		if !w.early {
			l.closedEndMs = l.windowEndMs(w.first.arrivedMs)
		}
		l.dropWindow()
		l.stalls, l.discardedMs = 0, 0
		l.update(func() { l.note.Lanes[l.index], l.since[l.index], l.problems[l.index] = l.next, l.sinceMs, "" })
	}
	return err
}

func (l *lane) invokeFinal() error {
	result, err := l.invoker.Invoke(l.invoking, l.def.Function, invoker.Request{Payload: l.payload(nil), Background: true})
	if err != nil {
		return err
	}
	if result.Failed {
		l.window.final.attempts++
		l.window.final.remember(result)
		l.setResult(resultFailed)
		return errFailed
	}
	l.setResult(mapping.ResultOK)
	return nil
}

func (l *lane) dropWindow() {
	if l.window != nil {
		l.budget.resizeState(len(l.window.state), 0)
		l.window = nil
	}
}

// idleTimeout returns how long the lane may wait for a record before it has other work.
func (l *lane) idleTimeout() time.Duration {
	if l.window == nil {
		return l.idleCheckpoint
	}
	if mirrored.StateOf(l.env.Broker, l.id.Stream) == mirror.Copying {
		return max(l.untilClose(), copyPoll)
	}
	return min(l.idleCheckpoint, l.untilClose())
}

func (l *lane) untilClose() time.Duration {
	return time.UnixMilli(l.windowEndMs(l.window.first.arrivedMs)).Add(closeDelay).Sub(l.env.Now())
}
