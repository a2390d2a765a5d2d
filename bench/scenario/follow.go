package scenario

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/load"
)

// together puts, and has readers follow.
func (r *Run) together(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		return r.putAndFollow(ctx, following{
			putter: r.cfg.Service.Putter(r.stream), source: r.prepare(true), copies: r.cfg.Readers,
			read: func(ctx context.Context) error {
				return r.readers(ctx, func(ctx context.Context, from load.Reader, shard string) error {
					return from.Read(ctx, shard, load.From{Newest: r.cfg.Stream != ""}, func(c *load.Chunk) error {
						r.received(c)
						return nil
					})
				})
			},
		})
	})
}

// following describes a load whose records are read while they are put.
type following struct {
	putter load.Putter
	source load.Source // of stamped records
	// read passes what arrives to Run.received until its context ends, and then returns nil.
	read func(context.Context) error
	// copies is how often each stored record is expected to arrive.
	copies int
	// delay is how long records may be held back on purpose, as by a buffer. The drain allows for it.
	delay time.Duration
}

// putAndFollow puts records for the configured time while f.read runs, and then waits for the
// records that are still on their way. It measures rates, latency and lag.
func (r *Run) putAndFollow(ctx context.Context, f following) error {
	reading, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var readers errgroup.Group
	readers.Go(func() error {
		defer stop()
		return f.read(reading)
	})
	puts := r.loadOf(f.source, putting{r.put})
	puts.Putter = f.putter
	puts.Preparer, _ = f.putter.(load.Preparer)
	err := r.measure(func() error { return load.Run(ctx, puts) })
	r.drain(reading, f)
	stop()
	return errors.Join(err, readers.Wait())
}

// drainPatience is how long the last records may be on their way to readers while nothing comes.
const drainPatience = 3 * time.Second

// drain waits until every reader has everything, or nothing comes any more.
func (r *Run) drain(ctx context.Context, f following) {
	r.say("waiting for readers")
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	read, since := r.read.Records(), time.Now()
	for read < r.put.Records()*int64(f.copies) && time.Since(since) < f.delay+drainPatience {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
		if now := r.read.Records(); now != read {
			read, since = now, time.Now()
		}
	}
}
