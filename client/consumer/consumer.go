package consumer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// coordinator is what a member needs of the cluster beside records: a *client.Client.
type coordinator interface {
	Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error)
	Checkpoint(ctx context.Context, name, group, member string, marks []client.ShardCheckpoint) ([]error, error)
}

// Consumer is one member of a consumer group. It is safe for concurrent use.
type Consumer struct {
	client *client.Client
	groups coordinator
	stream string
	group  string
	id     string
	cfg    config
	gate   *gate

	// Set by Run.
	handle  func(context.Context, []Record) error
	most    int // records in one call of it
	working context.Context

	// Only the goroutine of Run uses these.
	heartbeats  uint64    // sent so far
	unconfirmed time.Time // when the first heartbeat since the last response was sent

	changed chan struct{} // a shard has ended
	dirty   chan struct{} // somebody waits for a checkpoint
	failed  chan error    // why the member can not go on
	failing atomic.Bool   // Run is about to return an error, so no reader may start

	mu       sync.Mutex
	ran      bool
	stopping bool
	streamID stream.StreamID    // 0 before the first heartbeat; only the goroutine of Run changes it
	readers  map[string]*reader // by shard
	idle     chan struct{}      // closed when the last of them has ended while stopping
	reading  sync.WaitGroup
}

// New returns a consumer that reads the named stream as a member of group. It makes no requests
// until Run is called. The client can be shared with other code; close it after Run returns.
func New(c *client.Client, name, group string, opts ...Option) (*Consumer, error) {
	cfg := defaults()
	for _, o := range opts {
		o(&cfg)
	}
	if err := cfg.validate(name, group); err != nil {
		return nil, fmt.Errorf("consumer options: %w", err)
	}
	return &Consumer{
		client: c, groups: c, stream: name, group: group, id: rand.Text(), cfg: cfg, gate: newGate(),
		changed: make(chan struct{}, 1), dirty: make(chan struct{}, 1), failed: make(chan error, 1),
		readers: map[string]*reader{}, idle: make(chan struct{}),
	}, nil
}

// ErrRan is returned if Run or RunBatches is called more than once on a Consumer.
var ErrRan = errors.New("consumer: Run was already called; create a new Consumer")

// Run joins the group and calls handle for each record: in order within a shard, and concurrently
// across shards. When ctx is canceled, Run waits for running handlers, stores a final checkpoint,
// leaves the group and returns nil.
//
// Run returns an error only if it cannot continue: a *HandlerError, or a *stream.Error, for example
// if the group is full (stream.CodeLimitExceeded) or the stream was deleted (stream.CodeNotFound,
// even if a new stream has its name). A cluster outage is not an error; Run waits until the cluster
// is back, and a HeartbeatHook sees the failures.
func (c *Consumer) Run(ctx context.Context, handle func(context.Context, Record) error) error {
	return c.RunBatches(ctx, 1, func(ctx context.Context, records []Record) error { return handle(ctx, records[0]) })
}

// RunBatches is like Run, but passes the handler a batch of records from one shard. A batch holds
// the records that are available, up to most. A batch succeeds or fails as a whole: if the handler
// returns an error, all of its records are retried or dead-lettered.
func (c *Consumer) RunBatches(ctx context.Context, most int, handle func(context.Context, []Record) error) error {
	if most < 1 {
		return fmt.Errorf("consumer: RunBatches needs a batch size of at least 1, got %d", most)
	}
	c.mu.Lock()
	ran := c.ran
	c.ran = true
	c.mu.Unlock()
	if ran {
		return ErrRan
	}
	working, end := context.WithCancel(context.WithoutCancel(ctx)) // handlers may end in peace
	c.handle, c.most, c.working = handle, most, working
	var keeping sync.WaitGroup
	keeping.Go(c.keep)
	err := c.attend(ctx)
	c.leave()
	end()
	keeping.Wait()
	c.gate.session.stop()
	return err
}

// Pause stops calling the handler for the given shards, or for all shards if none are given. The
// consumer keeps its leases, and the pause also applies to matching shards assigned later. After
// pausing all shards, Resume can resume individual ones.
func (c *Consumer) Pause(shards ...string) { c.gate.pause(shards, true) }

// Resume undoes Pause for the given shards, or for all shards if none are given.
func (c *Consumer) Resume(shards ...string) { c.gate.pause(shards, false) }

// ShardProgress is the consumer's progress in a shard that it owns.
type ShardProgress struct {
	Shard string
	// Next is the position after the last processed record.
	Next stream.Position
	// Behind is an upper bound on how far processing lags behind the shard's newest record. It is 0
	// when the consumer has caught up.
	Behind time.Duration
	Paused bool
}

// Progress returns the progress of each shard that the consumer currently owns, sorted by shard ID.
func (c *Consumer) Progress() []ShardProgress {
	var out []ShardProgress
	for _, r := range c.all() {
		p := r.progress(time.Now())
		p.Paused = c.gate.paused(p.Shard)
		out = append(out, p)
	}
	return out
}

// all are the shards that are read, by id.
func (c *Consumer) all() []*reader {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.readers), func(a, b *reader) int { return cmp.Compare(a.lease.Shard, b.lease.Shard) })
}

// fail ends Run.
func (c *Consumer) fail(err error) {
	c.failing.Store(true)
	select {
	case c.failed <- err:
	default: // there is a reason already
	}
}

func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
