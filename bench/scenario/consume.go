package scenario

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// errEnough ends a reader that has all it is to have.
var errEnough = errors.New("enough was read")

// consume reads all that a stream has, again and again.
func (r *Run) consume(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		if r.cfg.Stream == "" {
			if err := r.fill(ctx); err != nil {
				return err
			}
		}
		return r.measure(func() error { return r.replay(ctx) })
	})
}

// replay reads until the time is over. The read meter's time ends then, before subscribers have left.
func (r *Run) replay(ctx context.Context) error {
	began := time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if r.cfg.Duration > 0 {
		// A deadline would reach the server, and come back as a failed read.
		defer time.AfterFunc(r.cfg.Duration, cancel).Stop()
	}
	ended := make(chan time.Time, 1)
	context.AfterFunc(ctx, func() { ended <- time.Now() })
	err := r.readers(ctx, func(ctx context.Context, from load.Reader, shard string) error {
		for {
			err := from.Read(ctx, shard, load.From{}, func(c *load.Chunk) error {
				r.received(c)
				if c.CaughtUp {
					return errEnough
				}
				return nil
			})
			if err != nil && !errors.Is(err, errEnough) {
				return err
			}
		}
	})
	cancel()
	r.read.Cover(began, <-ended)
	return err
}

const (
	fillers   = 8
	fillBatch = 100     // records, or fewer if these are large
	fillBytes = 1 << 20 // of a batch, unless it is one record
)

// fill puts what is to be read.
func (r *Run) fill(ctx context.Context) error {
	r.say("filling %s", r.stream)
	filling, cancel := context.WithCancel(ctx)
	defer cancel()
	f := &filled{left: r.cfg.Fill, end: cancel}
	batch := max(1, min(fillBatch, fillBytes/max(1, r.cfg.Sizes.Max())))
	err := load.Run(filling, load.Config{
		Putter: r.cfg.Service.Putter(r.stream), Recorder: f, Callers: fillers, Batch: batch,
		Source: r.fillSource(fillers, batch),
	})
	if err != nil {
		return err
	}
	if f.left > 0 {
		return fmt.Errorf("fill %s: %w", r.stream, errors.Join(f.err, context.Cause(ctx)))
	}
	return nil
}

// filled counts until enough is stored, or nothing more will be.
type filled struct {
	end context.CancelFunc

	mu   sync.Mutex
	left int64
	err  error // the last, or the one that ended it
	over bool
}

func (f *filled) Ended(c *load.Call) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed(c.Err)
	for i, res := range c.Results {
		if res.Err != nil {
			f.failed(res.Err)
			continue
		}
		f.left -= int64(c.Batch.Records[i].Size())
	}
	if f.left <= 0 {
		f.end()
	}
}

func (f *filled) failed(err error) {
	if err == nil || f.over {
		return
	}
	f.err = err
	if !stream.CodeOf(err).Retryable() {
		f.over = true
		f.end()
	}
}

func (f *filled) Missed(time.Time, time.Duration, int64, int64) {}

// readers has every shard read by as many as there are to be, until all have ended, one has failed, or ctx ends.
func (r *Run) readers(ctx context.Context, read func(ctx context.Context, from load.Reader, shard string) error) error {
	shards, err := r.cfg.Service.Shards(ctx, r.stream)
	if ctx.Err() != nil {
		return nil // the run has ended before its first read
	}
	if err != nil {
		return err
	}
	group, reading := errgroup.WithContext(ctx)
	for n := range r.cfg.Readers {
		from, leave, err := r.reader(reading, n)
		if leave != nil {
			defer func() {
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
				defer cancel()
				_ = leave(ctx) // its stream goes, or it expires
			}()
		}
		if err != nil {
			group.Go(func() error { return err }) // ends the others
			break
		}
		for _, shard := range shards {
			group.Go(func() error { return read(reading, from, shard) })
		}
	}
	err = group.Wait()
	if ctx.Err() != nil {
		return nil // that is how readers end
	}
	return err
}

func (r *Run) reader(ctx context.Context, number int) (load.Reader, func(context.Context) error, error) {
	if !r.cfg.Push {
		return r.cfg.Service.Poller(r.stream, r.cfg.Idle), nil, nil
	}
	from, leave, err := r.cfg.Service.Subscriber(ctx, r.stream, number)
	if err != nil {
		err = fmt.Errorf("subscribe: %w", err)
	}
	return from, leave, err
}

// readFailed counts a read request that failed.
func (r *Run) readFailed(err error, took time.Duration) {
	if r.counting.Load() {
		r.failedReads.Add(1)
		kind := stream.CodeOf(err).String()
		if errors.Is(err, load.ErrIterator) {
			kind += " (iterator)"
		}
		r.read.Add(figures.Sample{At: time.Now(), Failed: map[string]int64{kind: 1}, Latency: took, Times: 1})
	}
}

// received counts what a reader got. The latency is that of the read, or of each record if it tells when it was due.
func (r *Run) received(c *load.Chunk) {
	now, counting := time.Now(), r.counting.Load()
	s := figures.Sample{At: now, Calls: 1}
	var due time.Time
	for rec := range c.Records {
		s.Bytes += int64(len(rec.Data) + len(rec.PartitionKey))
		s.Shards = count(s.Shards, rec.Sequence.Shard)
		if r.put == nil || !counting {
			continue
		}
		at, stamped := load.StampOf(rec.Data)
		if !stamped {
			continue
		}
		if !at.Equal(due) && s.Times > 0 { // records of another batch
			r.read.Add(figures.Sample{At: now, Latency: now.Sub(due), Times: s.Times})
			s.Times = 0
		}
		due = at
		s.Times++
	}
	switch {
	case !counting: // the records were still iterated, which moves the reader on
		return
	case s.Times > 0:
		s.Latency = now.Sub(due)
	case r.put == nil && c.Took > 0:
		s.Latency, s.Times = c.Took, 1
	}
	r.read.Add(s)
}
