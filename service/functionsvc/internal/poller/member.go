package poller

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/host/groupmember"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	// session is how long the shards of a lost node wait for another.
	session = 10 * time.Second
	// checkpointInterval is the least time between a member's checkpoints.
	checkpointInterval = 250 * time.Millisecond

	// How long a running invocation may continue before it is canceled, to be repeated later.
	updateGrace   = 30 * time.Second
	revokeGrace   = session / 2 // the coordinator waits for one session
	shutdownGrace = 2 * time.Second

	// shutdownTimeout also covers the last checkpoint, which needs a quorum that may be gone.
	shutdownTimeout = 2 * shutdownGrace
)

// member is this node's membership in the consumer group of one version of a mapping.
type member struct {
	*Poller
	def      *mapping.Mapping
	counters *counters
	filter   *filter.Filter // nil passes every record
	log      *slog.Logger

	// function is the definition of the target, for its role. It is set before any shard starts, and
	// renewed with each heartbeat.
	function atomic.Pointer[store.Function]

	group            groupmember.Member[broker.HeldLease, *shard]
	progressed       wake.Signal
	runnable, joined bool
	confirmed        bool // def has been compared with the stored definition

	saving     chan struct{} // a lock that keeps checkpoints in order
	lastWarned sync.Map      // Unix seconds by message
}

func newMember(p *Poller, t *task) (m *member, err error) {
	m = &member{
		Poller: p, def: t.def, counters: t.counters,
		log:        p.env.Logger.With("mapping", t.def.UUID, "function", t.def.Function.Name, "stream", t.def.Stream),
		progressed: wake.New(), saving: make(chan struct{}, 1),
	}
	m.group.Session, m.group.Expire = session, func() { m.drain(0) }
	m.group.Retry = func(_ context.Context, failures int, _ error) time.Duration {
		return min(backoff(failures), time.Second)
	}
	if len(t.def.Filters) > 0 {
		m.filter, err = filter.Compile(t.def.Filters)
	}
	return m, err
}

// run returns when current has ended and all shards have stopped. It keeps their leases until then.
func (m *member) run(node, current context.Context) {
	var saver sync.WaitGroup
	defer saver.Wait()
	ctx, cancel := context.WithCancel(context.WithoutCancel(node))
	defer cancel()
	saver.Go(supervise.Func(ctx, func() { m.saveRegularly(ctx) }))
	defer context.AfterFunc(current, supervise.Func(ctx, m.group.Hurry))()
	defer context.AfterFunc(node, supervise.Func(ctx, func() {
		m.drain(shutdownGrace)
		retry.Sleep(ctx, shutdownTimeout)
		cancel()
	}))()

	beating, finish := context.WithCancel(context.WithoutCancel(node))
	defer finish()
	m.group.Beat = func(context.Context) (next time.Duration, err error) {
		finished := true // also after a panic, which restarts the mapping
		if supervise.Func(ctx, func() { next, finished, err = m.step(ctx, current) })(); finished {
			finish()
		}
		return next, err
	}
	done := make(chan struct{})
	m.group.Run(beating, func() {
		m.group.EndSession()
		close(done)
	})
	<-done
}

// step sends a heartbeat, or leaves the group if this node has no work in it.
func (m *member) step(ctx, current context.Context) (next time.Duration, finished bool, err error) {
	active := m.active(current)
	defer func() { m.roster.SetDeclined(m.def.Group(), m.mayRead() && (!active || err != nil)) }()
	if !active {
		m.drain(updateGrace)
	}
	held := m.group.Held()
	if !active && len(held) == 0 {
		m.leave(ctx)
		return session / 3, current.Err() != nil, nil
	}
	if next, err = m.beat(ctx, current, held, active); err != nil && active && !transient(err) {
		m.warn("an event source mapping cannot lease shards", "error", err)
	}
	return next, false, err
}

// mayRead reports whether the mapping's stream exists, and no mirror holds the mapping.
func (m *member) mayRead() bool {
	return m.env.Broker.Incarnation(m.def.Stream) == m.def.StreamID && m.mappings.Hold(m.def) == ""
}

// active reports whether this node should take shards.
func (m *member) active(current context.Context) bool {
	if current.Err() != nil || !m.mayRead() {
		return false
	}
	ctx, cancel := context.WithTimeout(current, session/10)
	defer cancel()
	if m.def.Mirrored && !m.confirmed { // the mirror may have disabled it just before the promotion
		stored, err := m.mappings.Get(ctx, m.def.ARN())
		if m.confirmed = err == nil && stored.Version == m.def.Version; !m.confirmed {
			return false
		}
	}
	switch f, err := m.def.Target(ctx, m.invoker); {
	case err == nil:
		m.runnable = true
		m.function.Store(f)
	case !transient(err):
		m.runnable = false
		m.warn("this node cannot run the function of an event source mapping", "error", err)
	}
	return m.runnable
}

// beat renews the leases and starts and stops shards accordingly. It returns the time until the next.
func (m *member) beat(ctx, current context.Context, held []broker.HeldLease, active bool) (time.Duration, error) {
	call, cancel := context.WithTimeout(ctx, session/2)
	defer cancel()
	sent := time.Now()
	m.joined = true
	// Without a starting position, a heartbeat cannot create the group. Otherwise a node that has not
	// heard of the mapping's deletion would process the whole stream again.
	leases, err := m.env.Broker.Heartbeat(call, m.def.Stream, m.def.Group(), broker.Heartbeat{Member: m.env.NodeID, Label: m.def.MemberLabel(), Held: held, Session: session})
	if stream.CodeOf(err) == stream.CodeInvalidArgument && active {
		m.drain(0)
		return backoff(1), m.mappings.RestoreGroup(call, m.def.ARN())
	}
	if err != nil {
		return 0, err
	}
	m.group.Renew(ctx, sent)
	granted := make(map[string]broker.HeldLease, len(leases.Leases))
	for _, lease := range leases.Leases {
		name := stream.ShardName(lease.Shard)
		if granted[name] = (broker.HeldLease{Shard: name, Epoch: lease.Epoch}); active {
			m.group.Start(name, granted[name], func() *shard { return startShard(ctx, current, m, lease) })
		}
	}
	for _, s := range m.group.Revoked(granted) {
		s.drain(revokeGrace)
	}
	return leases.Next, nil
}

func (m *member) leave(ctx context.Context) {
	if m.joined {
		m.joined = false
		ctx, cancel := context.WithTimeout(ctx, session/2)
		defer cancel()
		// If this fails, the session expires.
		_, _ = m.env.Broker.Heartbeat(ctx, m.def.Stream, m.def.Group(), broker.Heartbeat{Member: m.env.NodeID, Leave: true, Session: session})
	}
}

func (m *member) drain(grace time.Duration) {
	for _, s := range m.group.Workers() {
		s.drain(grace)
	}
}

// saveRegularly stores checkpoints while lanes continue, so that no invocation waits for a disk.
func (m *member) saveRegularly(ctx context.Context) {
	for {
		select {
		case <-m.progressed:
			m.save(ctx)
			retry.Sleep(ctx, checkpointInterval)
		case <-ctx.Done():
			return
		}
	}
}

// save stores the checkpoints that have changed, in one log entry for each Raft group.
func (m *member) save(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, session/2)
	defer cancel()
	select {
	case m.saving <- struct{}{}:
		defer func() { <-m.saving }()
	case <-ctx.Done():
		m.progressed.Notify()
		return
	}
	var changed []*shard
	var checkpoints []broker.GroupCheckpoint
	for _, s := range m.group.Workers() {
		if c, ok := s.takeCheckpoint(); ok {
			changed, checkpoints = append(changed, s), append(checkpoints, c)
		}
	}
	if len(changed) == 0 {
		return
	}
	errs, err := m.env.Broker.Checkpoint(ctx, m.def.Stream, m.def.Group(), m.env.NodeID, checkpoints)
	if err != nil {
		errs = slices.Repeat([]error{err}, len(changed))
	}
	for i, err := range errs {
		switch code := stream.CodeOf(err); {
		case err == nil:
		case code == stream.CodeFenced || code == stream.CodeNotFound:
			changed[i].drain(0)
		default:
			if changed[i].update(func() {}); !transient(err) {
				m.warn("an event source mapping cannot store a checkpoint", "error", err)
			}
		}
	}
}

// warn logs each message at most once a minute for the mapping.
func (m *member) warn(message string, args ...any) {
	now := time.Now().Unix()
	if last, repeated := m.lastWarned.LoadOrStore(message, now); !repeated || now-last.(int64) >= 60 && m.lastWarned.CompareAndSwap(message, last, now) {
		m.log.Warn(message, args...)
	}
}
