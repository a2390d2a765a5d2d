package harness

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// Target is what a load puts records into.
type Target interface {
	// Writer returns the writer of one caller. Callers are numbered from 0.
	Writer(ctx context.Context, caller int) (Writer, error)
}

// Writer puts the records of one caller.
type Writer interface {
	// Put stores records. It must wait until a single record is stored; a batch may still be in flight.
	Put(ctx context.Context, records []client.Record) error
	// Flush returns when everything is stored.
	Flush(ctx context.Context) error
}

// Puts is a load, which package load generates. Each caller puts at least once, and stops when Duration
// has passed and it has put its share of Bytes. The shares are equal, so that a target with a partition
// for each caller is filled evenly.
type Puts struct {
	Callers  int
	Batch    int     // records in a put
	Rate     float64 // records per second from all callers; 0 means as fast as possible
	Duration time.Duration
	Bytes    int64 // of data
	Stamp    bool  // write into each record when it was due, for Age; random records need 16 bytes
}

// Outcome is the result of a load.
type Outcome struct {
	Tally
	Took      time.Duration // until everything was stored
	Latencies Latencies     // with a rate, they count from the time at which a put was due
}

// Rate returns the records per second.
func (o Outcome) Rate() float64 { return float64(o.Records) / o.Took.Seconds() }

// Run runs the load. The first error ends it; otherwise, all records of the outcome were acknowledged.
func (p Puts) Run(ctx context.Context, to Target, from *Source) (o Outcome, err error) {
	r := &putRun{Puts: p, source: from, callers: make([]caller, p.Callers)}
	for i := range r.callers {
		if r.callers[i].writer, err = to.Writer(ctx, i); err != nil {
			return o, err
		}
	}
	r.ctx, r.end = context.WithCancelCause(ctx)
	defer r.end(nil)
	r.begun = time.Now()
	err = load.Run(r.ctx, load.Config{Putter: r, Source: r, Recorder: r, Callers: p.Callers, Batch: p.Batch, Pace: load.Pace{Rate: p.Rate}})
	o.Took = time.Since(r.begun)
	for _, c := range r.callers {
		o.Add(c.put)
		o.Latencies = append(o.Latencies, c.latencies...)
	}
	if cause := context.Cause(r.ctx); err == nil && !errors.Is(cause, errFinished) {
		err = cause
	}
	return o, err
}

var errFinished = errors.New("all callers have finished")

// putRun is the source, the putter and the recorder of one load.Run.
type putRun struct {
	Puts
	source   *Source
	callers  []caller
	begun    time.Time
	finished atomic.Int64 // callers

	ctx context.Context
	end context.CancelCauseFunc
}

type caller struct {
	writer    Writer
	put       Tally
	latencies Latencies
}

func (r *putRun) Next(caller int, due time.Time) *load.Batch {
	b := &load.Batch{Records: r.source.Take(r.Batch), Encoded: r.callers[caller].writer}
	if r.Stamp {
		for _, record := range b.Records {
			stamp(record.Data, due)
		}
	}
	return b
}

// Put uses the context of the run. That of the call ends when Put returns, which would make an
// asynchronous client drop the records that it has buffered.
func (r *putRun) Put(_ context.Context, b *load.Batch) ([]client.PutResult, error) {
	return []client.PutResult{}, b.Encoded.(Writer).Put(r.ctx, b.Records)
}

// Ended runs in the caller's goroutine. It holds a caller that has finished until all others have.
func (r *putRun) Ended(call *load.Call) {
	if call.Err != nil {
		r.end(fmt.Errorf("put %s: %w", call.Batch.Records[0].PartitionKey, call.Err))
		return
	}
	c := &r.callers[call.Caller]
	c.latencies = append(c.latencies, call.Latency)
	for _, record := range call.Batch.Records {
		c.put.CountKeyed(len(record.PartitionKey), record.Data)
	}
	if call.Ended.Sub(r.begun) < r.Duration || c.put.Bytes*int64(r.Callers) < r.Bytes {
		return
	}
	if err := c.writer.Flush(r.ctx); err != nil {
		r.end(fmt.Errorf("flush: %w", err))
	} else if r.finished.Add(1) == int64(r.Callers) {
		r.end(errFinished)
	}
	<-r.ctx.Done()
}

// Missed has nothing to count: the load ends only when every caller has put its share.
func (r *putRun) Missed(time.Time, time.Duration, int64, int64) {}
