package preview

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

const (
	progressEveryMs = 1000
	// A source may be unavailable for a few elections before a preview gives up.
	readAttempts, readPause = 120, 250 * time.Millisecond
)

var (
	errEnoughRows = errors.New("the preview has produced the requested rows")
	errTooSlow    = stream.Errorf(stream.CodeLimitExceeded, "the query needs more than %v for one batch of records; simplify it, or run it as an application", maxBatchTime)
)

// Spec says what a preview runs.
type Spec struct {
	Definition    *app.Definition
	Code          *Code
	Streams       []engine.Stream // to show; at least one
	SinceMs       int64           // 0 for the oldest record
	ArrivalTime   bool
	UntilCaughtUp bool
	MaxRows       uint64 // of Streams[0]; 0 for no limit
}

// Progress counts from the start of a preview.
type Progress struct {
	InputRecords, InputBytes, OutputRows, ErrorRows uint64
	LagMs, StateBytes                               int64
	Losses                                          value.Losses
}

// Sink receives the results of a preview. Flush and Report may block, which pauses the preview.
type Sink interface {
	// Add buffers a row of Spec.Streams[stream], and reports whether the buffer needs a Flush.
	Add(stream int, row value.Row) (full bool)
	Flush() error
	Report(Progress) error
}

type run struct {
	*Preview
	spec     Spec
	sink     Sink
	instance *engine.Instance
	progress Progress
	stop     context.CancelCauseFunc
	watchdog *time.Timer // not nil while the run holds a core
}

// Run runs a preview until spec says to end, ctx ends, or a limit is exceeded.
func (v *Preview) Run(ctx context.Context, spec Spec, sink Sink) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r := &run{Preview: v, spec: spec, sink: sink, stop: stop}
	r.instance = spec.Code.New(engine.Limits{StateBytes: MaxStateBytes})
	defer context.AfterFunc(ctx, supervise.Func(ctx, r.instance.Interrupt))()
	r.subscribe(ctx)
	err := r.loadTable(ctx)
	if err == nil {
		err = r.follow(ctx)
	}
	err = cmp.Or(context.Cause(ctx), err)
	if bug, ok := errors.AsType[*engine.PanicError](err); ok {
		supervise.Report(ctx, bug)
	}
	if limit, ok := errors.AsType[*engine.LimitError](err); ok {
		return stream.Errorf(stream.CodeLimitExceeded, "%s", limit.Message)
	}
	if err != nil && !errors.Is(err, errEnoughRows) {
		return err
	}
	return cmp.Or(sink.Flush(), sink.Report(r.progress))
}

func (r *run) subscribe(ctx context.Context) {
	r.instance.Subscribe(engine.ErrorStream, func(value.Row) { r.progress.ErrorRows++ })
	for i, s := range r.spec.Streams {
		r.instance.Subscribe(s.Name, func(row value.Row) {
			if ctx.Err() != nil {
				return // the interrupt has yet to reach the engine
			}
			// One batch can expand to more rows than fit in memory, so they leave in its midst.
			if r.sink.Add(i, row) {
				r.leaveCore()
				if err := cmp.Or(r.cover(r.instance.StateBytes()), r.sink.Flush(), r.enterCore(ctx)); err != nil {
					r.stop(err)
				}
			}
			if i == 0 {
				if r.progress.OutputRows++; r.progress.OutputRows == r.spec.MaxRows {
					r.stop(errEnoughRows)
				}
			}
		})
	}
}

func (r *run) enterCore(ctx context.Context) error {
	err := r.pool.cores.Acquire(ctx, 1)
	if err == nil {
		r.watchdog = time.AfterFunc(maxBatchTime, supervise.Func(ctx, func() { r.stop(errTooSlow) }))
	}
	return err
}

func (r *run) leaveCore() {
	if r.watchdog != nil {
		r.watchdog.Stop()
		r.watchdog = nil
		r.pool.cores.Release(1)
	}
}

// compute runs work on a core, and then accounts for the state. So only as many previews as there
// are cores can exceed their reservations at once.
func (r *run) compute(ctx context.Context, work func(*engine.Instance) error) error {
	if err := r.enterCore(ctx); err != nil {
		return err
	}
	defer r.leaveCore()
	err := work(r.instance)
	if r.progress.Losses.Add(r.instance.TakeLosses()); err != nil {
		return err
	}
	r.progress.StateBytes = r.instance.StateBytes()
	return r.cover(r.progress.StateBytes)
}

func (r *run) loadTable(ctx context.Context) error {
	if !r.spec.Code.UsesTable() {
		return nil
	}
	ref := r.spec.Definition.Reference
	return r.compute(ctx, func(instance *engine.Instance) error {
		var rows [][]value.Value
		object, err := r.pool.source.ReadObject(ctx, r.account, ref.Object, maxObjectBytes)
		if err == nil {
			rows, err = format.DecodeTable(ref.Schema, object, MaxStateBytes, func(cause *value.RowError, record []byte) {
				instance.Reject(0, cause, record) // any later time could be after the first record's
			}, &r.progress.Losses)
		}
		if err != nil {
			return stream.Errorf(stream.CodeInvalidArgument, "cannot load reference table %s: %v", ref.Table, err)
		}
		return instance.SetTable(rows)
	})
}

func (r *run) newFeed() (*source.Feed, error) {
	in, used := r.spec.Definition.Input, slices.Clone(r.spec.Code.UsedColumns())
	for i := range in.Schema.Columns {
		used[i] = true // the input can be shown, and a rejected row must be recognizable
	}
	realm, _ := in.Source.Split()
	feed, err := r.pool.source.NewFeed(source.Config{
		Input: in, ApplicationARN: app.Key{Realm: realm, Name: "preview"}.ARN(), Used: used,
		ArrivalTime: r.spec.ArrivalTime, Cursor: source.Cursor{SinceMs: r.spec.SinceMs},
	})
	if err != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "invalid input schema: %v", err)
	}
	return feed, nil
}

func (r *run) follow(ctx context.Context) error {
	feed, err := r.newFeed()
	if err != nil {
		return err
	}
	beganMs, reportMs := r.nowMs(), int64(source.NoTimer)
	for {
		timerMs := reportMs
		if due, ok := r.instance.NextTimer(); ok {
			timerMs = min(timerMs, due)
		}
		if r.spec.UntilCaughtUp {
			timerMs = min(timerMs, beganMs+1)
		}
		batch, err := nextBatch(ctx, feed, timerMs)
		if err != nil {
			return err
		}
		caughtUp := r.spec.UntilCaughtUp && r.passed(batch, beganMs)
		r.progress.InputRecords += uint64(batch.Records)
		r.progress.InputBytes += uint64(batch.Bytes)
		r.progress.Losses.Add(batch.Losses)
		r.progress.LagMs = batch.BehindMs
		if err := cmp.Or(r.compute(ctx, batch.Apply), r.sink.Flush(), ctx.Err()); err != nil {
			return err
		}
		if caughtUp {
			return r.compute(ctx, func(instance *engine.Instance) error { return instance.Advance(math.MaxInt64) })
		}
		// A report follows each batch within a second, and an idle preview sets no timer.
		if nowMs := r.nowMs(); max(nowMs, batch.Bound) < reportMs {
			reportMs = min(reportMs, nowMs+progressEveryMs)
			continue
		}
		reportMs = source.NoTimer
		if err := r.sink.Report(r.progress); err != nil {
			return err
		}
	}
}

func (r *run) nowMs() int64 { return r.pool.source.Now().UnixMilli() }

// passed reports whether the batch completes the records that had arrived by a time.
func (r *run) passed(batch *source.Batch, timeMs int64) bool {
	if r.spec.ArrivalTime {
		return batch.Bound > timeMs
	}
	return batch.BehindMs == 0 // shards are not merged by time, so nothing less proves it
}

func nextBatch(ctx context.Context, feed *source.Feed, timerMs int64) (*source.Batch, error) {
	for attempt := 1; ; attempt++ {
		batch, err := feed.Next(ctx, timerMs)
		if err == nil {
			return batch, nil
		}
		known, ok := errors.AsType[*stream.Error](err)
		if !ok { // the pre-processor failed, which its author needs to see
			return nil, stream.Errorf(stream.CodeInvalidArgument, "%v", err)
		}
		if !known.Code.Retryable() || attempt == readAttempts {
			return nil, err
		}
		if !retry.Sleep(ctx, readPause) {
			return nil, err
		}
	}
}
