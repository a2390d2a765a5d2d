// Package scenario is what the loads of `runnel bench` do: which stream they use, who puts and who reads
// at the same time, and what is counted. How records are put at a rate is in package load, how they
// travel in overgrpc and overaws.
package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client/producer"
)

// Streams makes streams and tells of their shards.
type Streams interface {
	// Create returns when the stream can be used.
	Create(ctx context.Context, name string, shards int) error
	Delete(ctx context.Context, name string) error
	Shards(ctx context.Context, name string) ([]string, error)
}

// Records are the ways to and from the records of a stream.
type Records interface {
	Putter(name string) load.Putter
	// Poller reads by asking, and rests for idle when there is nothing new.
	Poller(name string, idle time.Duration) load.Reader
	// Subscriber is sent records as they come, until leave.
	Subscriber(ctx context.Context, name string, number int) (r load.Reader, leave func(context.Context) error, err error)
}

// Producing is a Service that also has producers, which take records and answer later.
type Producing interface {
	// Producer is one for a stream. leave returns when everything has its answer.
	Producer(name string, cfg producer.Config) (to load.Sender, leave func(context.Context) error, err error)
}

// Service is what is loaded.
type Service interface {
	Streams
	Records
}

// Config is what a scenario is told.
type Config struct {
	Service Service
	Stream  string // "": one of its own, which is deleted at the end
	// NamePrefix is put before the name of a stream of its own: "account/region/" for another region.
	NamePrefix string
	Shards     int // of that

	Callers  int
	Batch    int
	Producer *producer.Config // what produce puts through; nil: callers put and wait
	Pace     load.Pace
	Duration time.Duration // 0: until the context ends
	Keys     load.Keys
	Sizes    load.Sizes

	Readers int           // of each shard, or of the queue
	Push    bool          // they subscribe
	Idle    time.Duration // how long they rest when there is nothing new, if they ask
	Fill    int64         // bytes that are put first into a stream of its own that is only read

	ReceiveBatch int // the most records in one receive from a queue

	Setup []figures.Setting // for the report
}

// Run is one run of a scenario. Its methods may be called by any number of goroutines.
type Run struct {
	cfg    Config
	load   string
	stream string

	put, read *figures.Meter // nil: nobody does
	checked   *figures.Checked
	phase     atomic.Pointer[string]

	mu           sync.Mutex
	began, ended time.Time // of the part that is measured
}

// ErrBroken tells that a promise was broken: the report says which.
var ErrBroken = errors.New("verification failed: records were lost, duplicated, changed or reordered")

// scenarios are what there is, by name.
var scenarios = map[string]func(*Run, context.Context) error{
	"produce": (*Run).produce,
	"consume": (*Run).consume,
	"fanout":  (*Run).together,
	"mixed":   (*Run).together,
	"queue":   (*Run).queue,
	"verify":  (*Run).verify,
	"soak":    (*Run).soak,
}

// mostPrepared bounds what the batches of all callers take.
const mostPrepared = 1 << 30

// New prepares a run of the scenario of that name.
func New(name string, cfg Config) (*Run, error) {
	if scenarios[name] == nil {
		return nil, fmt.Errorf("unknown scenario %q", name)
	}
	if _, can := cfg.Service.(Producing); cfg.Producer != nil && (!can || name != "produce" || cfg.Batch != 1) {
		return nil, errors.New("--producer requires bench produce with --protocol grpc, and cannot be combined with --batch")
	}
	if _, can := cfg.Service.(Queuing); name == "queue" && (!can || cfg.Readers < 1 || cfg.ReceiveBatch < 1) {
		return nil, errors.New("the queue scenario requires a service with queues, at least one reader, and a ReceiveBatch of at least 1")
	}
	if name == "soak" && cfg.Stream != "" {
		return nil, errors.New("soak creates a new stream for each round and does not accept --stream; use verify for an existing stream")
	}
	if least := load.LeastBytes(cfg.Callers, cfg.Batch, cfg.Sizes); name != "consume" && least > mostPrepared {
		return nil, fmt.Errorf("%d callers with a batch of %d records each need %d MiB, but the limit is %d MiB; lower --callers, --batch or the record size",
			cfg.Callers, cfg.Batch, least>>20, mostPrepared>>20)
	}
	r := &Run{cfg: cfg, load: name, stream: cfg.Stream}
	if name != "consume" {
		r.put = figures.NewMeter()
	}
	if name != "produce" {
		r.read = figures.NewMeter()
	}
	r.say("starting")
	return r, nil
}

// Do runs the scenario until its time is over or ctx ends. There is a report, of what was measured, unless the
// load did not begin.
func (r *Run) Do(ctx context.Context) (*figures.Report, error) {
	err := scenarios[r.load](r, ctx)
	if r.began.IsZero() {
		return nil, err
	}
	return r.report(ctx.Err() != nil), err
}

// measure does what is measured, and notes how long that takes.
func (r *Run) measure(do func() error) error {
	r.mu.Lock()
	if r.began.IsZero() {
		r.began = time.Now()
	}
	r.mu.Unlock()
	r.say("loading %s", r.stream)
	err := do()
	r.mu.Lock()
	r.ended = time.Now()
	r.mu.Unlock()
	return err
}

// Progress is how far a run is.
type Progress struct {
	Phase     string
	Elapsed   time.Duration  // since the load began
	Put, Read *figures.Rates // since the last call; nil: nobody does
}

// Progress tells how far the run is. One goroutine calls it.
func (r *Run) Progress() Progress {
	p := Progress{Phase: *r.phase.Load()}
	now := time.Now()
	r.mu.Lock()
	began := r.began
	r.mu.Unlock()
	if began.IsZero() {
		return p
	}
	p.Elapsed = now.Sub(began)
	rates := func(m *figures.Meter) *figures.Rates {
		if m == nil {
			return nil
		}
		v := m.Since(began, now)
		return &v
	}
	p.Put, p.Read = rates(r.put), rates(r.read)
	return p
}

func (r *Run) report(interrupted bool) *figures.Report {
	out := &figures.Report{
		Format: figures.Format, Load: r.load, Setup: r.cfg.Setup, Began: r.began, Seconds: r.ended.Sub(r.began).Seconds(),
		Processes: 1, Interrupted: interrupted, Checked: r.checked,
	}
	if r.put != nil {
		out.Put = r.put.Flow()
	}
	if r.read != nil {
		out.Read = r.read.Flow()
	}
	return out
}

// cleanUp bounds what is done when all is over, or was interrupted.
const cleanUp = 30 * time.Second

// onStream does something on the stream that was named, or on one of its own that is deleted afterwards: but not
// if a promise was broken, for then people want to see it.
func (r *Run) onStream(ctx context.Context, do func(context.Context) error) error {
	if r.cfg.Stream != "" {
		if _, err := r.cfg.Service.Shards(ctx, r.cfg.Stream); err != nil {
			return err
		}
		return do(ctx)
	}
	r.stream = r.cfg.NamePrefix + fmt.Sprintf("bench-%s-%08x", r.load, rand.Uint32())
	r.say("creating %s", r.stream)
	if err := r.cfg.Service.Create(ctx, r.stream, r.cfg.Shards); err != nil {
		return fmt.Errorf("create %s: %w", r.stream, err)
	}
	err := do(ctx)
	if errors.Is(err, ErrBroken) {
		return fmt.Errorf("%w; stream %s was kept for inspection", err, r.stream)
	}
	r.say("deleting %s", r.stream)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
	defer cancel()
	if derr := r.cfg.Service.Delete(ctx, r.stream); derr != nil {
		err = errors.Join(err, fmt.Errorf("delete %s: %w", r.stream, derr))
	}
	return err
}

func (r *Run) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.phase.Store(&text)
}
