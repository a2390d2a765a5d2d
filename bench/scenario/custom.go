package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/arrivals"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// This file has the loads that put the records of Config.Source. Those records are generated
// during the load and carry no stamp.

// bySource returns a scenario that runs custom if Config.Source is set, and otherwise random.
func bySource(random, custom func(*Run, context.Context) error) func(*Run, context.Context) error {
	return func(r *Run, ctx context.Context) error {
		if r.cfg.Source != nil {
			return custom(r, ctx)
		}
		return random(r, ctx)
	}
}

// produceCustom is produce for Config.Source.
func (r *Run) produceCustom(ctx context.Context) error {
	if r.cfg.Producer != nil {
		return r.produce(ctx)
	}
	return r.onStream(ctx, func(ctx context.Context) error {
		puts := r.loadOf(r.prepare(false), putting{r.put})
		puts.Preparer = generateAhead{}
		if p, ok := puts.Putter.(load.Preparer); ok {
			puts.Preparer = p
		}
		return r.measure(func() error { return load.Run(ctx, puts) })
	})
}

// generateAhead is a Preparer with nothing to do. With it, a load asks for each batch before the
// batch is due, so generating it does not count as latency.
type generateAhead struct{}

func (generateAhead) Prepare(*load.Batch) {}

// followCustom is together for Config.Source. It times records by their sequence numbers.
func (r *Run) followCustom(ctx context.Context) error {
	return withBacklogLimit(ctx, maxWaitingRecords, "records", func(ctx context.Context, limit arrivals.Limit) error {
		m := arrivals.NewBySequence(r.prepare(true), r.cfg.Readers, limit, r.timeArrivals)
		r.cfg.Service, r.cfg.Source = matchedService{r.cfg.Service, m}, func(int, int) load.Source { return m }
		return r.together(ctx)
	})
}

// matchedService shows a matcher all that is put and read.
type matchedService struct {
	Service
	matcher *arrivals.BySequence
}

func (s matchedService) Putter(name string) load.Putter { return s.matcher.To(s.Service.Putter(name)) }

func (s matchedService) Poller(name string, idle time.Duration) load.Reader {
	return matchedReader{s.Service.Poller(name, idle), s.matcher}
}

func (s matchedService) Subscriber(ctx context.Context, name string, number int) (load.Reader, func(context.Context) error, error) {
	reader, leave, err := s.Service.Subscriber(ctx, name, number)
	return matchedReader{reader, s.matcher}, leave, err
}

type matchedReader struct {
	reader  load.Reader
	matcher *arrivals.BySequence
}

func (m matchedReader) Read(ctx context.Context, shard string, from load.From, take func(*load.Chunk) error) error {
	return m.reader.Read(ctx, shard, from, func(c *load.Chunk) error {
		m.matcher.Read(func(yield func(stream.Sequence) bool) {
			for record := range c.Records {
				if !yield(record.Sequence) {
					return
				}
			}
		})
		return take(c)
	})
}

// maxWaitingRecords bounds the memory of a match by sequence number to about 600 MB.
const maxWaitingRecords = 10_000_000

// withBacklogLimit runs a load that is stopped, with an error, when too much waits to be matched.
func withBacklogLimit(ctx context.Context, most int, unit string, run func(context.Context, arrivals.Limit) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	behind := fmt.Errorf("the load ended early because more than %s %s were stored and not yet read; lower --rate", figures.Grouped(float64(most)), unit)
	err := run(ctx, arrivals.Limit{Waiting: most, Reached: func() { stop(behind) }})
	if errors.Is(context.Cause(ctx), behind) {
		return errors.Join(err, behind)
	}
	return err
}

// timeArrivals adds the latencies of records that are counted elsewhere.
func (r *Run) timeArrivals(all []arrivals.Arrival) { r.addArrivals(all, false) }

// countArrivals adds records and their latencies.
func (r *Run) countArrivals(all []arrivals.Arrival) { r.addArrivals(all, true) }

func (r *Run) addArrivals(all []arrivals.Arrival, counted bool) {
	if !r.counting.Load() { // the drain is over, and has reported these records as unread
		return
	}
	var s figures.Sample
	var due time.Time
	for _, a := range all {
		if s.Times > 0 && !(a.Due.Equal(due) && a.At.Equal(s.At)) { // one sample serves the records of a batch
			r.read.Add(s)
			s = figures.Sample{Shards: s.Shards[:0]}
		}
		due, s.At, s.Latency = a.Due, a.At, a.At.Sub(a.Due)
		s.Times++
		if counted {
			s.Bytes, s.Shards = s.Bytes+int64(a.Bytes), count(s.Shards, a.Shard)
		}
	}
	if s.Times > 0 {
		r.read.Add(s)
	}
}

// pollUntil calls done until it returns true or an error, or ctx ends.
func pollUntil(ctx context.Context, every time.Duration, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if !retry.Sleep(ctx, every) {
			return context.Cause(ctx)
		}
	}
}
