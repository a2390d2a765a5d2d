package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/checker"
	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// mostChecked bounds how many records are remembered, with some hundred bytes each. Then the load ends.
	mostChecked = 1_000_000
	// roundTime is how long a soak loads one stream.
	roundTime = time.Minute
	// readBackPatience is how long it may take until everything can be read back, faults included.
	readBackPatience = 10 * time.Minute
)

// verify puts records that are known again, has them read as they come, and reads everything back.
func (r *Run) verify(ctx context.Context) error {
	return r.onStream(ctx, r.check)
}

// soak verifies one stream after the other.
func (r *Run) soak(ctx context.Context) error {
	all := r.cfg.Duration
	for begun := time.Now(); ctx.Err() == nil; {
		r.cfg.Duration = roundTime
		if all > 0 {
			left := all - time.Since(begun)
			if left <= 0 {
				break
			}
			r.cfg.Duration = min(left, roundTime)
		}
		if err := r.verify(ctx); err != nil {
			return err
		}
	}
	return nil
}

// check is one round.
func (r *Run) check(ctx context.Context) error {
	c := &checking{
		Checker: checker.New(rand.Uint64()), meter: putting{r.put}, stream: r.stream, cfg: &r.cfg,
		puts: make([][]checker.Put, r.cfg.Callers), random: make([]*rand.Rand, r.cfg.Callers),
	}
	for i := range c.random {
		c.random[i] = rand.New(rand.NewPCG(rand.Uint64(), 0))
	}
	var loading context.Context
	loading, c.full = context.WithCancel(ctx)
	defer c.full()
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var watchers sync.WaitGroup
	watchers.Go(func() { r.watch(watching, c.Checker) })
	began := time.Now()
	err := r.measure(func() error { return r.puts(loading, c, c) })
	r.counting.Store(false)
	ended := time.Now()
	stop()
	watchers.Wait()
	r.read.Cover(began, ended)
	if err != nil {
		return err
	}
	r.say("reading back %s", r.stream)
	reading, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackPatience)
	defer cancel()
	if err := r.readBack(reading, c.Checker); err != nil {
		return fmt.Errorf("read back: %w", err)
	}
	return r.judge(c.Check())
}

func (r *Run) judge(found checker.Report) error {
	round := &figures.Checked{
		Rounds: 1, Acknowledged: int64(found.Acked), Refused: int64(found.Refused), Unknown: int64(found.Unknown),
		Served: int64(found.Served), Broken: map[string]int{},
	}
	for kind, n := range found.Violations {
		round.Broken[string(kind)] = n
	}
	round.Examples = lists.Map(found.Examples, checker.Violation.String)
	if r.checked == nil {
		r.checked = &figures.Checked{}
	}
	r.checked.Add(round)
	if len(found.Violations) > 0 {
		return ErrBroken
	}
	return nil
}

// checking makes records that the checker knows again, and tells it what became of them.
type checking struct {
	*checker.Checker
	meter  putting
	cfg    *Config
	stream string
	full   context.CancelFunc
	made   atomic.Int64

	// of each caller
	puts   [][]checker.Put
	random []*rand.Rand
}

func (c *checking) Next(caller int, _ time.Time) *load.Batch {
	if c.made.Add(int64(c.cfg.Batch)) >= mostChecked {
		c.full()
	}
	random := c.random[caller]
	puts, records := c.puts[caller][:0], make([]client.Record, c.cfg.Batch)
	for i := range records {
		key := c.cfg.Keys.Key(random)
		p := c.Begin(c.stream, key, c.cfg.Sizes.Size(random))
		puts = append(puts, p)
		records[i] = client.Record{PartitionKey: key, Data: p.Data}
	}
	c.puts[caller] = puts
	return load.NewBatch(records)
}

func (c *checking) Ended(call *load.Call) {
	for i, p := range c.puts[call.Caller] {
		err := call.Err
		if i < len(call.Results) {
			err = call.Results[i].Err
		}
		switch {
		case err == nil:
			p.Acked(call.Results[i].Sequence)
		case certain(stream.CodeOf(err)):
			p.Refused()
		}
	}
	c.meter.Ended(call)
}

func (c *checking) Missed(at time.Time, waited time.Duration, calls, records int64) {
	c.meter.Missed(at, waited, calls, records)
}

// certain tells whether a put that ended so is surely not stored.
func certain(code stream.Code) bool {
	switch code {
	case stream.CodeInternal, stream.CodeUnknownOutcome, stream.CodeForgotten:
		return false
	default:
		return true
	}
}

// watchEvery is how often it is looked for new shards.
const watchEvery = 2 * time.Second

// watch has every shard, and those that a reshard makes, read as it grows, whatever happens meanwhile.
func (r *Run) watch(ctx context.Context, c *checker.Checker) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	known := map[string]bool{}
	for {
		shards, _ := r.cfg.Service.Shards(ctx, r.stream) // a fault is no reason to stop
		for _, shard := range shards {
			if index, err := stream.ParseShardName(shard); err == nil && !known[shard] {
				known[shard] = true
				watchers.Go(func() { r.watchShard(ctx, shard, c.Reader(r.stream, index)) })
			}
		}
		if !retry.Sleep(ctx, watchEvery) {
			return
		}
	}
}

func (r *Run) watchShard(ctx context.Context, shard string, pass *checker.Reader) {
	var from load.From
	reader := r.cfg.Service.Poller(r.stream, r.cfg.Idle)
	for ctx.Err() == nil {
		err := reader.Read(ctx, shard, from, func(c *load.Chunk) error {
			r.received(c)
			var last stream.Sequence
			for rec := range c.Records {
				pass.Served(rec.Sequence, rec.ArrivedMs, rec.PartitionKey, rec.Data)
				last = rec.Sequence
			}
			if last != (stream.Sequence{}) {
				from.After = &last
			}
			return nil
		})
		if err == nil {
			return // the shard has ended
		}
		retry.Sleep(ctx, watchEvery)
	}
}

// readBack reads every shard from its oldest record to its newest.
func (r *Run) readBack(ctx context.Context, c *checker.Checker) error {
	shards, err := r.cfg.Service.Shards(ctx, r.stream)
	if err != nil {
		return err
	}
	const together = 8
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(together)
	reader := r.cfg.Service.Poller(r.stream, 0)
	for _, shard := range shards {
		index, err := stream.ParseShardName(shard)
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		group.Go(func() error {
			pass := c.Reader(r.stream, index)
			err := reader.Read(ctx, shard, load.From{}, func(chunk *load.Chunk) error {
				for rec := range chunk.Records {
					pass.Served(rec.Sequence, rec.ArrivedMs, rec.PartitionKey, rec.Data)
				}
				if chunk.CaughtUp {
					return errEnough
				}
				return nil
			})
			if err == nil || errors.Is(err, errEnough) {
				pass.Complete()
				return nil
			}
			return fmt.Errorf("%s: %w", shard, err)
		})
	}
	return group.Wait()
}
