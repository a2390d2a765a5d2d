package harness

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// Offered is an open-loop load of stamped records. Unlike Puts, it ends on time, and continues if records are
// throttled. A system that cannot keep up shows as a lower rate and a higher latency.
type Offered struct {
	Rate     float64 // records per second
	Callers  int
	Batch    int // records in a put
	Duration time.Duration
}

// Run returns the records that were acknowledged, and the number that were rejected for lack of quota or
// capacity. Any other error ends the load.
func (p Offered) Run(ctx context.Context, to load.Putter, from *Source) (o Outcome, rejected int64, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	r := &offeredRun{source: from, batch: p.Batch, end: end}
	begun := time.Now()
	err = load.Run(ctx, load.Config{
		Putter: to, Source: r, Recorder: r, Callers: p.Callers, Batch: p.Batch, Pace: load.Pace{Rate: p.Rate}, Duration: p.Duration,
	})
	r.stored.Took = time.Since(begun)
	if err == nil {
		err = context.Cause(ctx)
	}
	return r.stored, r.rejected, err
}

// offeredRun is the source and the recorder of one load.Run.
type offeredRun struct {
	source *Source
	batch  int
	end    context.CancelCauseFunc

	mu       sync.Mutex
	stored   Outcome
	rejected int64
}

func (r *offeredRun) Next(_ int, due time.Time) *load.Batch {
	records := r.source.Take(r.batch)
	for _, record := range records {
		stamp(record.Data, due)
	}
	return load.NewBatch(records)
}

func (r *offeredRun) Ended(call *load.Call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored.Latencies = append(r.stored.Latencies, call.Latency)
	for i, record := range call.Batch.Records {
		err := call.Err
		if err == nil {
			err = call.Results[i].Err
		}
		if err == nil {
			r.stored.Count(record.Data)
			continue
		}
		switch stream.CodeOf(err) {
		case stream.CodeThroughputExceeded, stream.CodeLimitExceeded, stream.CodeUnavailable:
			r.rejected++
		default:
			r.end(fmt.Errorf("put %s: %w", record.PartitionKey, err))
		}
	}
}

// Missed counts the time for which the calls waited, so that an overload cannot lower the latency.
func (r *offeredRun) Missed(_ time.Time, waited time.Duration, calls, _ int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for range calls {
		r.stored.Latencies = append(r.stored.Latencies, waited)
	}
}
