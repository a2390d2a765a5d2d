package coalesce

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Defaults of a Config.
const (
	DefaultEntryBytes = 512 << 10
	DefaultQueueBytes = 32 << 20
	DefaultInFlight   = 2

	// worthPart is the part of a full entry that must wait for another one to be proposed
	// while one is in flight: what an entry costs, whatever is in it, is more than the
	// time is worth.
	worthPart = 16
)

// Config is what a Coalescer needs. Zero numbers stand for the defaults;
// Clock, Version2, Version5, Version7, Writable, Observe and Logger may be nil.
type Config struct {
	Group   Group
	Machine *shardlog.Machine
	Clock   *Clock

	EntryBytes int   // an entry holds about so much after compression, or one record
	QueueBytes int64 // records waiting and in flight; beyond it CodeOverloaded
	InFlight   int   // entries proposed and not yet answered; at most 2
	Packing    Packing
	Version2   func() bool // tells whether all replicas know the formats of version 2, packs and whole purges; nil: they do not
	Version3   func() bool // ignored: dense packs are no longer written
	Version5   func() bool // like Version2, for the layout with one pack per entry and stream
	Version7   func() bool // like Version2, for dictionaries and the vector codec

	// Agrees tells whether the clock may be used to lead: whether it is right, as
	// others see it. nil: it is.
	Agrees func(ctx context.Context) error
	// Writable refuses appends that the disk has no room for.
	Writable func(bytes int64) error
	Observe  func(Entry)
	Logger   *slog.Logger
}

// Entry describes an entry that was proposed and answered, for metrics.
type Entry struct {
	Records, Blocks, Bytes int
	Took                   time.Duration // from the proposal to the answer
	Err                    error
}

// offset is a distance from elapsed time, if there is one.
type offset struct {
	time.Duration
	known bool
}

// Coalescer is the one proposer of a group. Any goroutine may call any method.
type Coalescer struct {
	cfg   Config
	clock *Clock
	log   *slog.Logger

	kick   chan struct{} // something for the proposer to look at
	flying chan *flight  // to the finisher, in the order of the log
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu       sync.Mutex
	serving  bool
	ready    chan struct{} // closed while serving
	queue    queue
	linger   linger
	bytes    int64 // of all calls not yet answered
	inFlight int
	controls int    // control commands in flight: appends wait for them
	resync   bool   // the tip must be read again before the next append
	lost     bool   // a proposal failed: leadership must be looked at again
	terms    uint64 // times that it began to serve
	sinceMs  int64  // the wall when it last did

	once map[onceID]struct{} // producers that have a batch in flight
	// claims holds the SDK calls that are claimed. A channel, if anyone waits, is closed when the claim ends.
	claims map[invocation.ID]chan struct{}

	start offset // of the group's time when this node first began to lead it

	// The proposer's own.
	term     uint64
	alarm    *time.Timer // ends the lingering
	tip      shardlog.Tip
	filler   filler
	takers   takers
	floor    int64   // the latest arrival floor of all shards that have taken records
	legacy   *legacy // nil from format version 5 on
	packer   stream.Packer
	rows     []row // of the entry, used again
	key      []byte
	scratch  []stream.Record
	order    []uint64         // of sort, used again
	ordering []uint64         // the same
	unsorted []block          // the same
	marks    []byte           // of marksOf, used again
	marked   []attempts.Piece // the same

	compressor compressor // also the proposer's own

	stampMu sync.Mutex
	stamp   int64 // the latest given
}

// New starts a coalescer. Close ends it.
func New(cfg Config) *Coalescer {
	if cfg.EntryBytes == 0 {
		cfg.EntryBytes = DefaultEntryBytes
	}
	if cfg.QueueBytes == 0 {
		cfg.QueueBytes = DefaultQueueBytes
	}
	if cfg.InFlight == 0 || cfg.InFlight > DefaultInFlight { // a third could overtake: see shardlog.applyAppend
		cfg.InFlight = DefaultInFlight
	}
	if cfg.Packing == (Packing{}) {
		cfg.Packing = DefaultPacking
	}
	if cfg.Clock == nil {
		cfg.Clock = NewClock(System())
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &Coalescer{
		cfg: cfg, clock: cfg.Clock, log: cfg.Logger, cancel: cancel,
		kick:   make(chan struct{}, 1),
		flying: make(chan *flight, cfg.InFlight+maxControls),
		ready:  make(chan struct{}),
		once:   map[onceID]struct{}{},
		claims: map[invocation.ID]chan struct{}{},

		takers:     takers{},
		compressor: compressor{backoff: backoff{}},
		legacy:     &legacy{crowds: map[stream.StreamID]crowd{}},
	}
	c.alarm = time.NewTimer(maxLinger)
	c.alarm.Stop()
	c.done.Add(2)
	go c.run(ctx)
	go c.finishAll()
	return c
}

// Close refuses what waits, lets what is in flight be answered, and ends. The
// error is the context's.
func (c *Coalescer) Close(ctx context.Context) error {
	c.cancel()
	ended := make(chan struct{})
	go func() {
		c.done.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Ready returns when the coalescer takes records: the node leads the group and
// has applied everything before its term.
func (c *Coalescer) Ready(ctx context.Context) error {
	for {
		c.mu.Lock()
		serving, ready := c.serving, c.ready
		c.mu.Unlock()
		if serving {
			return nil
		}
		select {
		case <-ready:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Serving tells whether the coalescer takes records now.
func (c *Coalescer) Serving() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.serving
}

// SinceMs is the wall's time when the coalescer last began to take records, 0 if
// it never did.
func (c *Coalescer) SinceMs() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sinceMs
}

// NowMs is the group's time as its leader knows it: no later stamp was given,
// no earlier one will be.
func (c *Coalescer) NowMs() int64 {
	now := c.clock.NowMs()
	c.stampMu.Lock()
	defer c.stampMu.Unlock()
	return max(now, c.stamp)
}

// ExpiryMs is the time by which the group's records expire; see Clock.ExpiryMs.
func (c *Coalescer) ExpiryMs() int64 { return c.clock.ExpiryMs() }

// nextStamp gives the stamp of an entry, at least floor.
func (c *Coalescer) nextStamp(floor int64) int64 {
	now := c.clock.NowMs()
	c.stampMu.Lock()
	defer c.stampMu.Unlock()
	c.stamp = max(c.stamp, now, floor)
	return c.stamp
}

var (
	errNotLeader  = stream.Errorf(stream.CodeUnavailable, "this node is not the leader of the shard's group")
	errOverloaded = stream.Errorf(stream.CodeOverloaded, "too many records are queued for writing; retry with backoff")
	errStopped    = stream.Errorf(stream.CodeUnavailable, "the node is shutting down")
	errCancelled  = stream.Errorf(stream.CodeUnavailable, "the request ended before its records were stored")
	errUnknown    = stream.Errorf(stream.CodeUnknownOutcome, "the request ended while its records were being stored")
)

// run is the proposer.
func (c *Coalescer) run(ctx context.Context) {
	defer c.done.Done()
	defer close(c.flying)
	for ctx.Err() == nil {
		if c.lead(ctx) {
			c.serve(ctx)
			c.drain(errNotLeader)
		}
	}
	c.drain(errStopped)
}

// lead waits for leadership and reads the tip.
func (c *Coalescer) lead(ctx context.Context) bool {
	leader, term := c.cfg.Group.Leadership()
	if !leader {
		select {
		case <-c.cfg.Group.LeadershipChanges():
		case <-ctx.Done():
		}
		return false
	}
	if err := c.untilReady(ctx); err != nil {
		c.log.Warn("elected leader, but not ready to accept records", "term", term, "error", err)
		return false
	}
	if l, t := c.cfg.Group.Leadership(); !l || t != term {
		return false
	}
	if c.cfg.Agrees != nil {
		if err := c.cfg.Agrees(ctx); err != nil {
			c.log.Error("clock check failed; this node will not serve as leader", "term", term, "error", err)
			c.pause(ctx)
			return false
		}
		if l, t := c.cfg.Group.Leadership(); !l || t != term {
			return false
		}
	}
	c.clock.Set(c.cfg.Machine.GroupTimeMs())
	c.term = term
	c.readTip()
	elapsed, _ := c.clock.Wall()
	c.mu.Lock()
	c.lost, c.resync = false, false
	c.serving, c.sinceMs = true, c.clock.src.Wall().UnixMilli()
	if c.terms++; c.terms == 1 && c.tip.TimeMs > 0 {
		c.start = offset{time.Duration(c.tip.TimeMs)*time.Millisecond - elapsed, true}
	}
	close(c.ready)
	c.mu.Unlock()
	c.log.Info("leader is accepting records", "term", term, "next", uint64(c.tip.Next))
	return true
}

// disagreed is how long one whose clock is wrong waits before it looks again.
const disagreed = 500 * time.Millisecond

func (c *Coalescer) pause(ctx context.Context) {
	wait := time.NewTimer(disagreed)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-c.cfg.Group.LeadershipChanges():
	case <-ctx.Done():
	}
}

// untilReady gives up after a second, so that lost leadership is noticed.
func (c *Coalescer) untilReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.cfg.Group.Ready(ctx)
}

func (c *Coalescer) readTip() {
	rules := c.tip.Rules
	if c.tip = c.cfg.Machine.Tip(); c.tip.Rules != rules {
		clear(c.takers)
	}
	c.nextStamp(c.tip.TimeMs)
}

// serve proposes until leadership is lost.
func (c *Coalescer) serve(ctx context.Context) {
	for ctx.Err() == nil && c.leads() {
		if c.step() {
			continue
		}
		select {
		case <-c.kick:
		case <-c.alarm.C:
		case <-c.cfg.Group.LeadershipChanges():
		case <-ctx.Done():
		}
	}
}

func (c *Coalescer) leads() bool {
	c.mu.Lock()
	lost := c.lost
	c.mu.Unlock()
	leader, term := c.cfg.Group.Leadership()
	return !lost && leader && term == c.term
}

// drain refuses what waits and returns when nothing is in flight: a proposal
// of this term must not be outstanding when the next begins.
func (c *Coalescer) drain(why error) {
	c.mu.Lock()
	if c.serving {
		c.serving = false
		c.ready = make(chan struct{})
	}
	for !c.queue.empty() {
		c.refuse(c.queue.pop(), why)
	}
	for c.inFlight > 0 {
		c.mu.Unlock()
		<-c.kick
		c.mu.Lock()
	}
	c.mu.Unlock()
}

// step makes one proposal, if there is something to propose and room for it.
func (c *Coalescer) step() bool {
	c.mu.Lock()
	head := c.queue.peek()
	switch {
	case head == nil:
	case head.abandoned:
		c.refuse(c.queue.pop(), errCancelled)
		c.mu.Unlock()
		return true
	case head.command != nil && c.inFlight < c.cfg.InFlight+maxControls:
		c.queue.pop()
		head.pieces++
		head.touched = true
		c.inFlight++
		c.controls++
		c.mu.Unlock()
		c.proposeControl(head)
		return true
	case head.command == nil && c.mayAppend():
		c.alarm.Stop()
		f := c.fill()
		c.linger.proposed(time.Now(), c.queue.empty())
		c.mu.Unlock()
		if f != nil {
			c.proposeAppend(f)
		}
		return true
	}
	c.mu.Unlock()
	return false
}

// maxControls is how many control commands may be in flight.
const maxControls = 8

func (c *Coalescer) mayAppend() bool {
	full, enough := c.entryBytes(), c.cfg.EntryBytes/worthPart
	if full > c.cfg.EntryBytes { // such entries leave the disk little to do, and shrink more if they are larger
		enough = full
	}
	worth := c.inFlight == 0 || c.queue.bytes >= int64(enough)
	if c.controls > 0 || c.inFlight >= c.cfg.InFlight || !worth {
		return false
	}
	if c.queue.bytes < int64(full) {
		if wait := c.linger.remaining(time.Now()); wait > 0 {
			c.alarm.Reset(wait)
			return false
		}
	}
	if c.resync {
		if c.inFlight > 0 {
			return false
		}
		c.readTip()
		c.resync = false
	}
	return true
}

func (c *Coalescer) nudge() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// outcome maps an error of raftlog to the catalogue.
func outcome(err error) error {
	switch {
	case raftlog.MayBeStored(err): // first, because it also wraps the reason why the group stopped
	case errors.Is(err, raftlog.ErrNotLeader):
		return errNotLeader
	case errors.Is(err, raftlog.ErrStopped):
		return errStopped
	case errors.Is(err, raftlog.ErrQuarantined):
		return stream.Wrap(stream.CodeUnavailable, err, "this node's replica of the shard's group is quarantined")
	}
	return stream.Wrap(stream.CodeUnknownOutcome, err, "the records may not have been stored")
}

// service tells how often the coalescer has begun to serve, and whether it does.
func (c *Coalescer) service() (terms uint64, serving bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.terms, c.serving
}

// startOffset is how far the group's time was off elapsed time when this node
// first began to lead it, unless the group was new.
func (c *Coalescer) startOffset() offset {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.start
}
