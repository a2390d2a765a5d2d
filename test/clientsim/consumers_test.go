package clientsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/stream"
)

const (
	groupName = "billing"
	// longestSession is the longest session timeout of a member.
	longestSession = 6 * time.Second
)

// group is a consumer group and what its members have done. world.mu guards it.
type group struct {
	w           *world
	members     []*member
	readings    map[int]*reading // by incarnation
	calls       []*call          // of the handlers that run now
	checkpoints map[shard]stream.Position
	mishaps     mishaps
}

// member is a program that runs a consumer, and starts another whenever that ends.
type member struct {
	program
	restartable
	group *group
	batch int
	opts  []consumer.Option

	// world.mu guards these.
	consumer    *consumer.Consumer
	incarnation int       // that the consumer reads; -1 before its first record
	stalledTo   time.Time // handlers do not return before then, unless their context ends
	paused      bool
}

// call is a running handler.
type call struct {
	ctx    context.Context
	member *member
	shard  shard
}

func (w *world) startGroup() {
	g := &group{w: w, readings: map[int]*reading{}, checkpoints: map[shard]stream.Position{}, mishaps: mishaps{}}
	w.group = g
	for i := range 3 {
		g.join(w.newProgram(fmt.Sprint("consumer ", i)))
	}
}

// join makes a program a member of the group.
func (g *group) join(p program) {
	m := &member{program: p, group: g, batch: pick(p.rng, 1, 1, 10)}
	m.opts = []consumer.Option{
		consumer.WithLabel(m.name), consumer.WithHooks(m), consumer.OnExpired(m.onExpired),
		consumer.WithSession(pick(p.rng, 3*time.Second, longestSession)),
		consumer.WithGrace(pick(p.rng, time.Second, 5*time.Minute, 5*time.Minute)),
		consumer.WithCheckpoints(pick(p.rng, time.Second, 5*time.Second)),
		consumer.WithCredit(pick(p.rng, 1<<10, 1<<20)),
		consumer.WithRetry(0, 50*time.Millisecond, time.Second),
	}
	if len(g.members)%2 == 1 {
		m.opts = append(m.opts, consumer.WithBorrowing())
	}
	g.members = append(g.members, m)
	g.w.programs.Go(func() { m.repeat(g.w.reading, m.consume) })
}

func (m *member) consume(ctx context.Context) {
	w, changes := m.group.w, 0
	c, err := consumer.New(m.client, w.orders.name, groupName, m.opts...)
	if err == nil {
		w.locked(func() { m.consumer, m.incarnation, m.paused, changes = c, -1, false, w.orders.changes })
		err = c.RunBatches(ctx, m.batch, m.handle)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch code := stream.CodeOf(err); {
	case err == nil && ctx.Err() != nil:
	case err == nil:
		w.violate("%s has stopped without an error", m.name)
	case code == stream.CodeInUse && m.incarnation < 0 && w.orders.deletedSince(changes): // the stream is being created
	case code != stream.CodeNotFound || !w.orders.deletedSince(changes):
		w.violate("%s has failed with code %v: %w", m.name, code, err)
	case m.incarnation >= 0:
		w.counts["consumers ended by a deletion"]++
	}
}

func (m *member) handle(ctx context.Context, batch []consumer.Record) error {
	g, w := m.group, m.group.w
	c := &call{ctx: ctx, member: m}
	var records []*record
	var work func(context.Context) error
	var stall time.Duration
	w.locked(func() {
		for _, stored := range batch {
			if r := w.orders.identify(stored.StoredRecord, stored.Place); r != nil {
				records = append(records, r)
			}
		}
		c.shard = w.orders.shardOf(batch[0].Sequence)
		g.begin(c, batch[0].Sequence.Position)
		work, stall = g.mishaps.plan(w, records...), time.Until(m.stalledTo)
	})
	defer w.locked(func() { g.calls = slices.DeleteFunc(g.calls, func(other *call) bool { return other == c }) })
	if stall > 0 && !sleep(ctx, stall) {
		w.count("handlers canceled")
		return context.Cause(ctx)
	}
	if err := work(ctx); err != nil {
		return err
	}
	w.locked(func() {
		for _, r := range records {
			if !g.reading(c.shard.incarnation).add(r) {
				w.counts["records handled again"]++
			}
		}
	})
	return nil
}

// begin checks that a handler may start at a position.
func (g *group) begin(c *call, at stream.Position) {
	m := c.member
	if m.incarnation >= 0 && m.incarnation != c.shard.incarnation {
		g.w.violate("%s has silently continued in a recreated stream", m.name)
	}
	m.incarnation = c.shard.incarnation
	if m.paused {
		g.w.violate("%s has called its handler while it was paused", m.name)
	}
	if c.ctx.Err() != nil || !g.w.leasesHold() {
		return
	}
	for _, other := range g.calls {
		if other.shard == c.shard && other.ctx.Err() == nil {
			g.w.violate("%s handles shard %d while the context of a handler of %s is live", m.name, c.shard.index, other.member.name)
		}
	}
	if next := g.checkpoints[c.shard]; at < next {
		g.w.violate("%s handles position %d of shard %d, which precedes the checkpoint at %d", m.name, at, c.shard.index, next)
	}
	g.calls = append(g.calls, c)
}

func (g *group) reading(incarnation int) *reading {
	if g.readings[incarnation] == nil {
		g.readings[incarnation] = g.w.orders.newReading("the group", incarnation)
	}
	return g.readings[incarnation]
}

// OnCheckpoint implements consumer.CheckpointHook.
func (m *member) OnCheckpoint(name string, next stream.Position, err error) {
	index, nameErr := stream.ParseShardName(name)
	m.group.w.locked(func() {
		if at := (shard{m.incarnation, index}); err == nil && nameErr == nil {
			m.group.checkpoints[at] = max(m.group.checkpoints[at], next)
		}
	})
}

func (m *member) onExpired(e client.Expired) {
	w := m.group.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.incarnation < 0 {
		m.incarnation = w.orders.incarnation()
	}
	m.group.reading(m.incarnation).addExpired(e)
	w.counts["expiry reports of consumers"]++
}

// pause pauses the member's consumer until resume is called.
func (m *member) pause() (resume func()) {
	w := m.group.w
	var c *consumer.Consumer
	w.locked(func() { c = m.consumer })
	c.Pause()
	time.Sleep(time.Millisecond) // a handler may have been about to start
	w.locked(func() { m.paused = m.consumer == c })
	return func() {
		w.locked(func() { m.paused = false })
		c.Resume()
	}
}

// busiest returns the member that owns the most shards.
func (g *group) busiest() *member {
	g.w.mu.Lock()
	defer g.w.mu.Unlock()
	return slices.MaxFunc(g.members, func(a, b *member) int { return len(a.consumer.Progress()) - len(b.consumer.Progress()) })
}

func (g *group) caughtUp() error { return g.reading(g.w.orders.incarnation()).check(true) }

// settled checks that all members are in the group, that they share the open shards evenly, and that
// they have stored all checkpoints.
func (g *group) settled(ctx context.Context) error {
	info, err := g.w.admin.DescribeGroup(ctx, g.w.orders.name, groupName)
	if err != nil {
		return err
	}
	if len(info.MemberList) != len(g.members) {
		return fmt.Errorf("the group has only the members %+v", info.MemberList)
	}
	for _, s := range info.Shards {
		if !s.Finished && (s.Owner == "" || s.Lag > 0) {
			return fmt.Errorf("a shard has no owner, or lags: %+v", s)
		}
	}
	byShards := func(a, b client.ConsumerGroupMember) int { return a.Shards - b.Shards }
	if byShards(slices.MaxFunc(info.MemberList, byShards), slices.MinFunc(info.MemberList, byShards)) > 1 {
		return fmt.Errorf("the members are not balanced: %+v", info.MemberList)
	}
	return nil
}

// mishaps has the records at which a handler has already failed or panicked.
type mishaps map[*record]bool

var errMishap = errors.New("a deliberate failure of the handler")

// plan returns the work of a handler. For a few records it is slow, or it fails or panics the first time.
// The caller holds world.mu.
func (m mishaps) plan(w *world, records ...*record) (work func(context.Context) error) {
	for _, r := range records {
		if r.id%50 > 2 || m[r] {
			continue
		}
		switch m[r] = true; r.id % 50 {
		case 0:
			w.counts["handler failures"]++
			return func(context.Context) error { return errMishap }
		case 1:
			w.counts["handler panics"]++
			return func(context.Context) error { panic(errMishap) }
		default:
			return func(ctx context.Context) error {
				sleep(ctx, 200*time.Millisecond)
				return ctx.Err()
			}
		}
	}
	return func(context.Context) error { return nil }
}
