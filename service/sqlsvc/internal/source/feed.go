package source

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

const (
	// workerRecords is how many records a batch has for each core that decodes it.
	workerRecords = 1024
	// minWorkerRecords is how many records are worth another goroutine or function call.
	minWorkerRecords = 64
)

// Config describes a Feed.
type Config struct {
	Input          *app.Input
	ApplicationARN string // for the pre-processor
	Used           []bool // engine.Program.UsedColumns; nil means all
	ArrivalTime    bool   // ROWTIME is the arrival time instead of the processing time
	Cursor         Cursor
	TimeMs         int64 // the least ROWTIME, which is the bound of the last batch when resuming
	// OnProcessed, if set, receives the outcome of pre-processing each batch.
	OnProcessed func(records []Record, took time.Duration, err error)
	// OnRecovered, if set, is called when the cause of an error of Next is gone. Next may then wait
	// for records for a long time.
	OnRecovered func()
	// Authorize, if set, is asked before records are pre-processed or returned. While it fails, they wait.
	Authorize func() error
}

// Feed produces the input of an engine. It holds no goroutine between calls. Only DecodeAll is safe
// for concurrent use.
type Feed struct {
	env     Env
	cfg     Config
	reader  *shardscan.Follower[Record]
	timeMs  int64
	failing bool
	key     *envelope.Ref // see Key

	wantAll  atomic.Bool
	all      bool   // the value of wantAll for which decoders were made
	used     []bool // likewise
	decoders []*format.Decoder

	buffers   *buffers // nil while the feed waits
	pending   []Record // read, but not yet in a batch
	processed bool     // pending has passed the pre-processor
	uncounted int      // the bytes of pending that no batch has reported
}

// buffers is the memory of a batch. It is pooled, so that an idle feed keeps none.
type buffers struct {
	batch Batch
	parts []part
}

// part is what one worker has decoded.
type part struct {
	values  []value.Value
	records []decoded
	losses  value.Losses
	cut     bool // the worker left some of its records
}

type decoded struct {
	rows   int
	errors []*value.RowError
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// NewFeed returns a Feed. It fails if the schema is invalid, but does not look for the source yet.
func (e Env) NewFeed(cfg Config) (*Feed, error) {
	var upstream *string
	if e.Strict {
		upstream = &cfg.Input.Upstream
	}
	f := &Feed{env: e, cfg: cfg, timeMs: cfg.TimeMs, reader: e.newReader(cfg.Input.Source, upstream, cfg.Cursor)}
	f.reader.Ordered, f.reader.OnWait = cfg.ArrivalTime, f.recovered
	lookup := f.reader.Lookup
	f.reader.Lookup = func() (*metadata.Stream, error) {
		s, err := lookup()
		if read := f.reader.Offsets.Stream; err == nil && read != 0 && read != s.ID && s.Settings().Mirror.Copied() {
			// Unlike a stream that is created again, a copy can have the records that were already read.
			return nil, stream.Errorf(stream.CodeInUse, "The source %s has been replaced by a mirror's copy, and reading that from its start could repeat "+
				"the output. Stop the application, and start it from NOW, TRIM_HORIZON or a time.", cfg.Input.Source.ARN)
		}
		return s, err
	}
	return f, f.makeDecoders(false)
}

func (f *Feed) makeDecoders(all bool) (err error) {
	if f.all, f.used = all, f.cfg.Used; all || f.used == nil {
		f.used = slices.Repeat([]bool{true}, len(f.cfg.Input.Schema.Columns)+len(value.SourceColumns))
	}
	f.decoders = make([]*format.Decoder, min(f.parallelism(), runtime.GOMAXPROCS(0)))
	for i := range f.decoders {
		if f.decoders[i], err = format.NewDecoder(f.cfg.Input.Schema, f.used); err != nil {
			return err
		}
	}
	return nil
}

func (f *Feed) parallelism() int { return max(f.cfg.Input.Parallelism, 1) }

// DecodeAll sets whether later batches also have the columns that Config.Used omits.
func (f *Feed) DecodeAll(all bool) { f.wantAll.Store(all) }

// SetBufferBytes sets how much the feed reads ahead. A batch also ends early if the records of one
// worker expand to that much.
func (f *Feed) SetBufferBytes(n int) { f.reader.BufferBytes = n }

// Cursor returns the position after the last batch.
func (f *Feed) Cursor() Cursor { return f.reader.Offsets.Clone() }

// Next waits until there are records or the bound has reached timerMs. The batch is valid until the
// next call. An error loses nothing, so the caller may try again.
func (f *Feed) Next(ctx context.Context, timerMs int64) (*Batch, error) {
	if f.buffers != nil {
		bufferPool.Put(f.buffers)
		f.buffers = nil
	}
	err := f.fill(ctx, timerMs)
	if err == nil {
		err = f.findKey(ctx)
	}
	if err != nil {
		f.failing = true
		return nil, err
	}
	f.recovered()
	if all := f.wantAll.Load(); all != f.all {
		if err := f.makeDecoders(all); err != nil {
			return nil, err
		}
	}
	f.buffers = bufferPool.Get().(*buffers)
	parts, err := f.decode(ctx)
	if err != nil {
		return nil, err
	}
	return f.assemble(parts), nil
}

func (f *Feed) recovered() {
	if f.failing && f.cfg.OnRecovered != nil {
		f.cfg.OnRecovered()
	}
	f.failing = false
}

// Tick returns a batch without rows. It lets processing time pass while Next fails.
func (f *Feed) Tick() *Batch {
	if !f.cfg.ArrivalTime {
		f.timeMs = max(f.timeMs, f.env.Now().UnixMilli())
	}
	b := &Batch{Bound: f.timeMs}
	if len(f.pending) > 0 {
		b.BehindMs = max(f.env.Now().UnixMilli()-f.pending[0].ArrivedMs, 1)
	}
	return b
}

// fill reads and pre-processes records, unless some are pending or the timer comes first.
func (f *Feed) fill(ctx context.Context, timerMs int64) (err error) {
	for len(f.pending) == 0 {
		untilMs, deadline := timerMs, time.Time{}
		if timerMs <= f.timeMs {
			untilMs = 0
		} else if !f.cfg.ArrivalTime {
			waitMs := min(timerMs-f.env.Now().UnixMilli(), shardscan.MaxIdle.Milliseconds())
			untilMs, deadline = NoTimer, time.Now().Add(time.Duration(waitMs)*time.Millisecond)
		}
		f.pending = nil // releases the blocks of the last batch
		if f.pending, err = f.reader.Read(ctx, workerRecords*len(f.decoders), untilMs, deadline); err != nil {
			return err
		}
		f.processed = f.cfg.Input.Processor == nil
		for i := range f.pending {
			f.uncounted += len(f.pending[i].Data)
		}
		if len(f.pending) == 0 && (deadline.IsZero() || f.Tick().Bound >= timerMs) {
			return nil
		}
	}
	if f.cfg.Authorize != nil {
		if err := f.cfg.Authorize(); err != nil {
			return err
		}
	}
	if f.processed {
		return nil
	}
	return f.preprocess(ctx)
}

func (f *Feed) preprocess(ctx context.Context) error {
	began, in := time.Now(), f.cfg.Input
	processed := make([]Record, len(f.pending))
	_, err := divide(ctx, len(f.pending), f.parallelism(), func(_, from, to int) error {
		records, err := f.env.Preprocess(ctx, f.cfg.ApplicationARN, in.Source, *in.Processor, f.pending[from:to])
		copy(processed[from:], records)
		return err
	})
	if f.cfg.OnProcessed != nil {
		f.cfg.OnProcessed(processed, time.Since(began), err)
	}
	if err == nil {
		f.pending, f.processed = processed, true
	}
	return err
}

// divide runs work concurrently on consecutive ranges of n records, and returns how many there were.
func divide(ctx context.Context, n, maxWorkers int, work func(worker, from, to int) error) (int, error) {
	workers := min(maxWorkers, n/minWorkerRecords)
	if workers <= 1 {
		return 1, work(0, 0, n)
	}
	var group errgroup.Group
	for i := range workers {
		group.Go(supervise.ErrFunc(ctx, func() error {
			return work(i, i*n/workers, (i+1)*n/workers)
		}))
	}
	return workers, group.Wait()
}

var processingFailed = []*value.RowError{{
	Name: value.ProcessingFailed, Message: "The pre-processor returned ProcessingFailed, or the record is too large for a function.",
}}

func (f *Feed) decode(ctx context.Context) ([]part, error) {
	for len(f.buffers.parts) < len(f.decoders) {
		f.buffers.parts = append(f.buffers.parts, part{})
	}
	workers, err := divide(ctx, len(f.pending), len(f.decoders), func(worker, from, to int) error {
		f.buffers.parts[worker] = f.decodePart(f.decoders[worker], f.pending[from:to], f.buffers.parts[worker])
		return nil
	})
	return f.buffers.parts[:workers], err
}

func (f *Feed) decodePart(decoder *format.Decoder, records []Record, reuse part) part {
	const errorBytes = 256
	p := part{values: reuse.values[:0], records: reuse.records[:0]}
	width := len(f.used)
	hidden := width - len(value.SourceColumns)
	needsHidden := slices.Contains(f.used[hidden:], true)
	for i, bytes := 0, 0; i < len(records) && bytes < f.reader.BufferBytes; i++ {
		r, first := &records[i], len(p.values)
		var d decoded
		switch r.Result {
		case Ok:
			p.values, d.errors = decoder.Decode(p.values, r.Data)
		case Failed:
			d.errors = processingFailed
		}
		if needsHidden {
			columns := f.sourceColumns(r, f.used[hidden:])
			for row := first; row < len(p.values); row += width {
				copy(p.values[row+hidden:], columns[:])
			}
		}
		d.rows = (len(p.values) - first) / width
		p.records = append(p.records, d)
		bytes += value.SizeOf(p.values[first:]) + len(d.errors)*(errorBytes+min(len(r.Data), maxRejectedBytes))
	}
	p.cut, p.losses = len(p.records) < len(records), decoder.TakeLosses()
	return p
}

// sourceColumns returns the values of value.SourceColumns.
func (f *Feed) sourceColumns(r *Record, used []bool) (columns [4]value.Value) {
	columns[0] = value.OfInt(r.ArrivedMs)
	if f.cfg.Input.Source.Kind == app.Delivery {
		return columns
	}
	if used[1] {
		columns[1] = value.OfText(r.PartitionKey)
	}
	if used[2] {
		columns[2] = value.OfText(stream.ShardName(r.Sequence.Shard))
	}
	if used[3] {
		columns[3] = value.OfText(r.Sequence.String())
	}
	return columns
}

// assemble gives the decoded records their times and consumes them.
func (f *Feed) assemble(parts []part) *Batch {
	b, width, nowMs := &f.buffers.batch, len(f.used), f.env.Now().UnixMilli()
	*b = Batch{rows: b.rows[:0], runs: b.runs[:0], Bytes: f.uncounted, AllColumns: f.all}
	f.uncounted = 0
	f.Tick()
	for _, p := range parts {
		b.Losses.Add(p.losses)
		for _, d := range p.records {
			r := &f.pending[b.Records]
			b.Records++
			if f.cfg.ArrivalTime {
				f.timeMs = max(f.timeMs, r.ArrivedMs)
			}
			input := int(r.Sequence.Shard % uint32(f.parallelism()))
			for range d.rows {
				b.add(input, value.Row{Time: f.timeMs, Values: p.values[:width:width]})
				p.values = p.values[width:]
			}
			for _, cause := range d.errors {
				b.Reject(f.timeMs, cause, r.Data)
			}
		}
		if p.cut {
			break
		}
	}
	consumed := f.pending[:b.Records]
	f.pending = f.pending[b.Records:]
	for i := range consumed {
		if at := &consumed[i].Sequence; i+1 == len(consumed) || consumed[i+1].Sequence.Shard != at.Shard {
			f.reader.Offsets.Next[at.Shard] = at.Position + 1
		}
	}
	if b.Records > 0 && (len(f.pending) > 0 || f.reader.Backlogged()) {
		b.BehindMs = max(nowMs-consumed[b.Records-1].ArrivedMs, 1)
	}
	if f.cfg.ArrivalTime && len(f.pending) == 0 {
		f.timeMs = max(f.timeMs, f.reader.WatermarkMs())
	}
	b.Bound = f.timeMs
	f.checkRetention(b, nowMs)
	return b
}

const recordsExpired value.ErrorName = "Records expired"

// checkRetention reports a period that expired before it was read. Positions have gaps, so nothing
// shows whether the period had records.
func (f *Feed) checkRetention(b *Batch, nowMs int64) {
	const slackMs = 60_000 // records that were read in time can expire in the buffers
	cursor, s := &f.reader.Offsets, f.reader.Stream()
	fromMs, horizonMs := max(cursor.ReadMs, s.CreatedMs), f.env.Broker.Caps().HorizonMs(s, nowMs)
	if cursor.ReadMs > 0 && fromMs+slackMs < horizonMs {
		text := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
		b.Expired = &value.RowError{Name: recordsExpired, Message: fmt.Sprintf(
			"The application fell behind the retention period of %s. Records that arrived between %s and %s may have expired unread.",
			f.cfg.Input.Source.ARN, text(fromMs), text(horizonMs))}
		b.Reject(b.Bound, b.Expired, nil)
		cursor.ReadMs = horizonMs
	}
	readMs := nowMs - b.BehindMs
	if s.Settings().Mirror.State == mirror.Copying { // its next records may have arrived long ago
		if readMs = min(readMs, f.reader.WatermarkMs()); readMs < horizonMs {
			return
		}
	}
	cursor.ReadMs = max(cursor.ReadMs, readMs)
}
