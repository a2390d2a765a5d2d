package scenario

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/stream"
)

// produce only puts.
func (r *Run) produce(ctx context.Context) error {
	return r.onStream(ctx, func(ctx context.Context) error {
		source := r.prepare(false)
		if r.cfg.Producer != nil {
			return r.throughProducer(ctx, source)
		}
		puts := r.loadOf(source, putting{r.put})
		if r.cfg.Source == nil {
			puts.Preparer, _ = puts.Putter.(load.Preparer) // keeps encoding out of the latency of paced puts
		}
		return r.measure(func() error { return load.Run(ctx, puts) })
	})
}

// throughProducer puts records without waiting for their answers.
func (r *Run) throughProducer(ctx context.Context, source load.Source) error {
	to, leave, err := r.cfg.Service.(Producing).Producer(r.stream, *r.cfg.Producer)
	if err != nil {
		return err
	}
	puts := r.loadOf(source, putting{r.put})
	puts.Putter, puts.Sender = nil, to
	err = r.measure(func() error { return load.Run(ctx, puts) })
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
	defer cancel()
	err = errors.Join(err, leave(ctx))
	if p, ok := to.(interface{ Summary() producer.Summary }); ok {
		r.retried = int64(p.Summary().Retries)
	}
	return err
}

// puts puts until the time is over.
func (r *Run) puts(ctx context.Context, source load.Source, recorder load.Recorder) error {
	return load.Run(ctx, r.loadOf(source, recorder))
}

func (r *Run) loadOf(source load.Source, recorder load.Recorder) load.Config {
	if r.cfg.OnPut != nil {
		recorder = observed{recorder, r.cfg.OnPut}
	}
	return load.Config{
		Putter: r.cfg.Service.Putter(r.stream), Source: source, Recorder: recorder,
		Callers: r.cfg.Callers, Batch: r.cfg.Batch, Pace: r.cfg.Pace, Duration: r.cfg.Duration,
	}
}

// observed is a recorder that also passes each call to a function.
type observed struct {
	load.Recorder
	observe func(*load.Call)
}

func (o observed) Ended(c *load.Call) {
	o.observe(c)
	o.Recorder.Ended(c)
}

// putting counts puts.
type putting struct{ *figures.Meter }

func (p putting) Ended(c *load.Call) {
	s := figures.Sample{At: c.Ended, Calls: 1, Latency: c.Latency, Times: 1, Busy: c.Took}
	if c.Results == nil {
		s.Failed = map[string]int64{stream.CodeOf(c.Err).String(): int64(len(c.Batch.Records))}
		p.Add(s)
		return
	}
	for i, res := range c.Results {
		if res.Err != nil {
			if s.Failed == nil {
				s.Failed = map[string]int64{}
			}
			s.Failed[stream.CodeOf(res.Err).String()]++
			continue
		}
		s.Bytes += int64(c.Batch.Records[i].Size())
		s.Shards = count(s.Shards, res.Sequence.Shard)
	}
	p.Add(s)
}

// count counts a record of a shard. A batch meets few shards, or is small.
func count(shards []figures.Shard, index uint32) []figures.Shard {
	for i := range shards {
		if shards[i].Index == index {
			shards[i].Records++
			return shards
		}
	}
	return append(shards, figures.Shard{Index: index, Records: 1})
}
