package scenario

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// together puts, and has readers follow.
func (r *Run) together(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		shards, err := r.cfg.Service.Shards(ctx, r.stream)
		if err != nil {
			return err
		}
		ready := make(chan struct{})
		f := following{putter: r.cfg.Service.Putter(r.stream), source: r.prepare(true), copies: r.cfg.Readers, ready: ready}
		f.backlog = &backlog{shards: map[uint32]*shardBacklog{}}
		if !r.cfg.Push {
			f.delay = r.cfg.Idle
		}
		var starting atomic.Int64
		starting.Store(int64(len(shards) * r.cfg.Readers))
		started := func() {
			if starting.Add(-1) == 0 {
				close(ready)
			}
		}
		f.read = func(ctx context.Context) error {
			return r.readers(ctx, func(ctx context.Context, from load.Reader, shard string) error {
				return r.followShard(ctx, from, shard, f.backlog, sync.OnceFunc(started))
			})
		}
		return r.putAndFollow(ctx, f)
	})
}

// followShard reads a shard as it grows, and calls started once it can miss no new record.
func (r *Run) followShard(ctx context.Context, from load.Reader, shard string, b *backlog, started func()) error {
	defer started()
	track := func(*load.Chunk) {}
	if index, err := stream.ParseShardName(shard); err == nil {
		track = b.reader(index)
	}
	return from.Read(ctx, shard, load.From{Newest: r.cfg.Stream != ""}, func(c *load.Chunk) error {
		track(c)
		r.received(c)
		started()
		return nil
	})
}

// following describes a load whose records are read while they are put.
type following struct {
	putter load.Putter
	source load.Source // of stamped records
	// read passes what arrives to Run.received until its context ends, and then returns nil.
	read func(context.Context) error
	// ready, if not nil, is closed when the readers have started. The puts wait for it.
	ready <-chan struct{}
	// copies is how often each stored record is expected to arrive.
	copies int
	// delay is how long records may be held back on purpose, as by a buffer. The drain allows for it.
	delay time.Duration
	// failover is how long the readers may stall when a node fails. The drain allows for that too.
	failover time.Duration
	// backlog, if not nil, gives a lag that records of other writers do not distort.
	backlog *backlog
}

// startTimeout is how long the puts wait for readers to start. Records that a later reader misses
// are reported as unread.
const startTimeout = 30 * time.Second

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
	if f.ready != nil {
		r.say("starting readers")
		select {
		case <-f.ready:
		case <-time.After(startTimeout):
		case <-reading.Done():
		case <-ctx.Done():
		}
	}
	var recorder load.Recorder = putting{r.put}
	if f.backlog != nil {
		recorder = observed{recorder, f.backlog.stored}
	}
	puts := r.loadOf(f.source, recorder)
	puts.Putter = f.putter
	puts.Preparer, _ = f.putter.(load.Preparer)
	lag := func() int64 {
		unread := max(0, r.put.Records()*int64(f.copies)-r.read.Records())
		if f.backlog != nil {
			unread = max(unread, f.backlog.unread())
		}
		return unread
	}

	began, stopSampling := time.Now(), r.sampleLag(lag)
	err := r.measure(func() error { return load.Run(ctx, puts) })
	loaded := time.Now()
	r.drain(ctx, reading.Done(), lag, f.delay+f.failover)
	r.drained(loaded, f.delay)
	r.counting.Store(false)
	stopSampling()
	ended := time.Now()
	stop()
	err = errors.Join(err, readers.Wait())
	r.read.Cover(began, ended)
	return err
}

// drained reports the end of a drain that began at a time.
func (r *Run) drained(began time.Time, delay time.Duration) {
	if r.cfg.OnDrain != nil {
		r.cfg.OnDrain(time.Since(began), delay)
	}
}

const lagInterval = 100 * time.Millisecond

// sampleLag notes the lag regularly, and a last time when stop is called.
func (r *Run) sampleLag(lag func() int64) (stop func()) {
	done := make(chan struct{})
	var sampling sync.WaitGroup
	sampling.Go(func() {
		t := time.NewTicker(lagInterval)
		defer t.Stop()
		for running := true; running; {
			select {
			case <-t.C:
			case <-done:
				running = false
			}
			r.read.Lag(time.Now(), lag())
		}
	})
	return func() { close(done); sampling.Wait() }
}

const (
	// drainSilence is how long the drain waits while the lag does not shrink.
	drainSilence = 3 * time.Second
	// throttledSilence replaces it while reads fail: one large read blocks its shard for five
	// seconds, and readers take turns.
	throttledSilence = 30 * time.Second
)

// drain waits until the lag is zero or has stopped shrinking, the readers have ended, or the drain
// timeout has passed. The end of ctx ends the drain, unless it has already ended the load.
func (r *Run) drain(ctx context.Context, readersEnded <-chan struct{}, lag func() int64, delay time.Duration) {
	r.say("waiting for readers")
	if ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx)
	}
	if r.cfg.DrainTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.cfg.DrainTimeout+delay)
		defer cancel()
	}
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	left, since, failures := lag(), time.Now(), r.failedReads.Load()
	for left > 0 {
		silence := drainSilence
		if r.failedReads.Load() != failures {
			silence = throttledSilence
		}
		if time.Since(since) >= delay+silence {
			return
		}
		select {
		case <-t.C:
		case <-readersEnded:
			return
		case <-ctx.Done():
			return
		}
		if now := lag(); now != left {
			left, since, failures = now, time.Now(), r.failedReads.Load()
		}
	}
}
