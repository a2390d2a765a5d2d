package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// WithShards makes Follow read only the given shards and their descendants. By default it reads the
// whole stream. Subscribe ignores this option.
func WithShards(ids ...string) SubscribeOption {
	return func(s *subscribing) { s.shards = ids }
}

// UntilCaughtUp makes Follower.Next return io.EOF once every shard has been read up to its newest
// record. Use it to export a stream and exit. Subscribe ignores this option.
func UntilCaughtUp() SubscribeOption { return func(s *subscribing) { s.untilCaughtUp = true } }

// A Follower reads all shards of a stream, including shards created by later reshards. It returns
// each shard's records in order, and a parent's records before those of its children.
type Follower struct {
	client *Client
	name   string
	opts   []SubscribeOption
	cfg    subscribing

	ctx     context.Context
	cancel  context.CancelCauseFunc
	batches chan *Batch
	wg      sync.WaitGroup
	borrows atomic.Bool // the reader calls Borrow, so the shards leave it to expand their batches
	lent    lending
	broken  atomic.Pointer[error] // why a batch could not be expanded

	mu       sync.Mutex
	parents  map[string][]string  // of every shard that is known
	listed   map[string]ShardInfo // what is known about them; of some, only the range
	waiting  map[string]bool      // to be started once the older shards are read or have expired
	started  map[string]bool
	finished map[string]bool
	running  int
}

// Follow starts reading every shard of a stream at from. A sequence number is only meaningful
// together with WithShards and a single shard. Batches of different shards are interleaved. The
// Follower runs until ctx is canceled or Close is called. If the stream is deleted, Next fails with
// stream.CodeNotFound, even if a new stream has taken its name.
//
// WithCredit sets the credit per shard. By default, four times DefaultCredit is divided among the
// initial shards, with at least 64 KiB each.
func (c *Client) Follow(ctx context.Context, name string, from From, opts ...SubscribeOption) (*Follower, error) {
	cfg := subscribing{}
	for _, o := range opts {
		o(&cfg)
	}
	if err := checkFilter(cfg.filter); err != nil {
		return nil, err
	}
	c.routing.mapOf(name) // so that the leaders are more likely known when the shards start
	shards, err := c.ListShards(ctx, name, from.filter())
	if err != nil {
		return nil, err
	}
	roots := cfg.shards
	if len(roots) == 0 {
		roots = rootsOf(shards)
	}
	if cfg.streamID == 0 && len(shards) > 0 {
		cfg.streamID = shards[0].StreamID
	}
	if cfg.credit == 0 {
		opts = append(slices.Clone(opts), WithCredit(max(4*DefaultCredit/max(1, len(roots)), 64<<10)))
	}
	f := &Follower{
		client: c, name: name, cfg: cfg, opts: append(slices.Clone(opts), WithIdle(), WithStreamID(cfg.streamID)), batches: make(chan *Batch),
		parents: map[string][]string{}, listed: map[string]ShardInfo{}, started: map[string]bool{}, finished: map[string]bool{},
		waiting: map[string]bool{},
	}
	if err := f.remember(shards); err != nil {
		return nil, err
	}
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	f.mu.Lock()
	for _, id := range roots {
		f.start(id, from)
	}
	f.mu.Unlock()
	if len(roots) == 0 {
		f.cancel(io.EOF)
	}
	return f, nil
}

// rootsOf returns the shards that have no parent in the list.
func rootsOf(shards []ShardInfo) (roots []string) {
	known := lineage(shards)
	for _, s := range shards {
		if !slices.ContainsFunc(known[s.ID], func(p string) bool { _, is := known[p]; return is }) {
			roots = append(roots, s.ID)
		}
	}
	return roots
}

// remember adds a list of shards to the known ones. It fails if the list is that of another stream.
func (f *Follower) remember(shards []ShardInfo) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	// A released node lists no stream IDs. Within a stream, the shards of a key are created in the order of their IDs.
	for _, known := range f.listed {
		if len(shards) > 0 && known.ID > shards[0].ID && overlap(known.Range, shards[0].Range) &&
			known.Start.CreatedSec != 0 && known.Start.CreatedSec < shards[0].Start.CreatedSec {
			return errReplaced(f.name)
		}
	}
	for _, s := range shards {
		created := f.listed[s.ID].Start.CreatedSec
		if created != 0 && created != s.Start.CreatedSec || s.StreamID != 0 && f.cfg.streamID != 0 && s.StreamID != f.cfg.streamID {
			return errReplaced(f.name)
		}
		f.listed[s.ID] = s
	}
	maps.Copy(f.parents, lineage(shards))
	return nil
}

func lineage(shards []ShardInfo) map[string][]string {
	known := make(map[string][]string, len(shards))
	for _, s := range shards {
		known[s.ID] = nil
		for _, p := range []string{s.Parent, s.AdjacentParent} {
			if p != "" {
				known[s.ID] = append(known[s.ID], p)
			}
		}
	}
	return known
}

// Next waits for the next batch from any shard. It returns io.EOF when no shard is left to read or,
// with UntilCaughtUp, when every shard has caught up.
func (f *Follower) Next(ctx context.Context) (*Batch, error) { return f.next(ctx, nil) }

// next is Next, which expands records into the arena if they are not expanded yet.
func (f *Follower) next(ctx context.Context, a *borrow.Arena) (*Batch, error) {
	if f.broken.Load() != nil {
		return nil, *f.broken.Load()
	}
	select {
	case b := <-f.batches:
		if err := b.open(a); err != nil {
			f.broken.Store(&err) // no batch may follow the one that is lost, and neither may io.EOF
			f.cancel(err)
			return nil, err
		}
		return b, nil
	case <-f.ctx.Done():
		return nil, f.why()
	case <-ctx.Done():
		return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "stopped waiting for records")
	}
}

func (f *Follower) why() error {
	cause := context.Cause(f.ctx)
	if _, ours := cause.(*stream.Error); ours || cause == io.EOF {
		return cause
	}
	return stream.Wrap(stream.CodeUnavailable, cause, "the follower is closed")
}

// Close stops the follower and waits for its goroutines to exit.
func (f *Follower) Close() {
	f.cancel(context.Canceled)
	f.wg.Wait()
}

// start reads a shard in a goroutine of its own. f.mu is held.
func (f *Follower) start(id string, from From) {
	if f.started[id] {
		return
	}
	f.started[id] = true
	delete(f.waiting, id)
	f.running++
	f.wg.Go(func() {
		if err := f.read(id, from); err != nil {
			f.cancel(err)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.running--; f.running == 0 {
			f.cancel(io.EOF)
		}
	})
}

func (f *Follower) read(id string, from From) error {
	// Not Subscribe: the server may be away just when a parent has ended.
	sub, err := f.client.subscription(f.ctx, f.name, id, from, f.opts)
	if err != nil {
		return err
	}
	defer sub.Close()
	f.mu.Lock()
	sub.of.createdSec = f.listed[id].Start.CreatedSec
	f.mu.Unlock()
	for {
		b, err := sub.next(f.ctx, nil, f.borrows.Load())
		if stream.CodeOf(err) == stream.CodeNotFound && f.cfg.onExpired != nil {
			return f.skipExpired(id, sub.Position(), err)
		}
		if err != nil {
			return err
		}
		if b.Len() > 0 || b.Ended {
			select {
			case f.batches <- b:
			case <-f.ctx.Done():
				return context.Cause(f.ctx)
			}
		}
		switch {
		case b.Ended:
			return f.finish(id, b.Children)
		case f.cfg.untilCaughtUp && b.MillisBehind == 0:
			return nil
		}
	}
}

// finish begins those children of a shard all of whose parents are read.
func (f *Follower) finish(id string, children []Child) error {
	if err := f.learn(children); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished[id] = true
	for _, c := range children {
		if planted.On(planted.FollowerSkipsMerged) && len(c.Parents) > 1 {
			continue
		}
		if !slices.ContainsFunc(c.Parents, f.unread) || planted.On(planted.FollowerEarlyChild) {
			f.start(c.ID, shardStart)
		} else if f.cfg.onExpired != nil && !f.started[c.ID] { // its other parent may expire unseen
			f.waiting[c.ID] = true
		}
	}
	f.startWaiting()
	return nil
}

// learn asks the server about parents that are not known: they may be children of
// shards that this follower still reads. One that the server does not know is gone.
func (f *Follower) learn(children []Child) error {
	f.mu.Lock()
	unknown, newest := false, ""
	for _, c := range children {
		newest = max(newest, c.ID)
		f.parents[c.ID] = c.Parents
		if _, listed := f.listed[c.ID]; !listed {
			f.listed[c.ID] = ShardInfo{ID: c.ID, Range: c.Range}
		}
		for _, p := range c.Parents {
			_, known := f.parents[p]
			unknown = unknown || !known
		}
	}
	f.mu.Unlock()
	if !unknown {
		return nil
	}
	_, err := f.shards(newest)
	return err
}

// shards lists and remembers all shards. It asks until a node knows of the shard newest, because a node
// that lags behind omits the latest shards, which the caller would take for expired ones.
func (f *Follower) shards(newest string) ([]ShardInfo, error) {
	f.mu.Lock()
	keys := f.listed[newest].Range
	f.mu.Unlock()
	// A greater ID with other keys proves nothing, because a mirror may copy reshards in another order.
	current := func(s ShardInfo) bool { return s.ID >= newest && overlap(s.Range, keys) }
	for n := 1; ; n++ {
		shards, err := f.client.ListShards(f.ctx, f.name, ShardFilter{})
		if err == nil {
			err = f.remember(shards)
		}
		switch code := stream.CodeOf(err); {
		case err == nil && slices.ContainsFunc(shards, current):
			return shards, nil
		case err == nil:
			f.client.routing.failed(f.client.routing.guide.Load())
		case code == stream.CodeInUse: // it is being deleted, or its successor is being created
			return nil, stream.Wrap(stream.CodeNotFound, err, "stream "+f.name+" was deleted")
		case !code.Retryable() || errors.Is(err, ErrClosed):
			return nil, err
		}
		if !sleep(f.ctx, f.client.cfg.retry.pause(n)) {
			return nil, stream.Wrap(stream.CodeUnavailable, cmp.Or(err, f.ctx.Err(), context.DeadlineExceeded), "cannot list the shards")
		}
	}
}

// unread tells whether a parent's records are still to come. f.mu is held.
func (f *Follower) unread(parent string) bool {
	if f.started[parent] {
		return !f.finished[parent]
	}
	if f.waiting[parent] || slices.ContainsFunc(f.parents[parent], f.unread) {
		return true
	}
	// Where a generation has expired unseen, only the key ranges show the ancestors.
	unseen := func(id string) bool { _, known := f.parents[id]; return !known }
	return slices.ContainsFunc(f.parents[parent], unseen) && f.awaitsOlder(f.listed[parent])
}
