package poller

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/domain/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/functionsvc/internal/filter"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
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

	// identityARN is the invokeIdentityArn of events. It is set before any shard starts, and follows
	// changes of the function with each heartbeat.
	identityARN atomic.Pointer[string]

	beatNow, progressed signal
	runnable, joined    bool
	// expiry cancels the invocations when the coordinator may give their shards to another node.
	expiry *time.Timer

	saving     chan struct{} // a lock that keeps checkpoints in order
	shardsMu   sync.Mutex
	shards     map[uint32]*shard
	lastWarned sync.Map // Unix seconds by message
}

func newMember(p *Poller, t *task) (m *member, err error) {
	m = &member{
		Poller: p, def: t.def, counters: t.counters, shards: map[uint32]*shard{},
		log:     p.env.Logger.With("mapping", t.def.UUID, "function", t.def.Function.Name, "stream", t.def.Stream),
		beatNow: make(signal, 1), progressed: make(signal, 1), saving: make(chan struct{}, 1),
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
	m.expiry = time.AfterFunc(session, supervise.Func(ctx, func() { m.drain(0) }))
	defer m.expiry.Stop()
	defer context.AfterFunc(current, supervise.Func(ctx, m.beatNow.notify))()
	defer context.AfterFunc(node, supervise.Func(ctx, func() {
		m.drain(shutdownGrace)
		retry.Sleep(ctx, shutdownTimeout)
		cancel()
	}))()

	for failures := 0; ; {
		pause := session / 3
		active := m.active(current)
		if !active {
			m.drain(updateGrace)
		}
		if held := m.reap(); !active && len(held) == 0 {
			if m.leave(ctx); current.Err() != nil {
				return
			}
		} else if next, err := m.beat(ctx, current, held, active); err == nil {
			failures, pause = 0, next
		} else {
			failures++
			pause = min(backoff(failures), time.Second)
			if active && !transient(err) {
				m.warn("an event source mapping cannot lease shards", "error", err)
			}
		}
		select {
		case <-m.beatNow:
		case <-time.After(pause):
		}
	}
}

// active reports whether this node should take shards.
func (m *member) active(current context.Context) bool {
	if current.Err() != nil || m.env.Broker.Incarnation(m.def.Stream) != m.def.StreamID {
		return false
	}
	ctx, cancel := context.WithTimeout(current, session/10)
	defer cancel()
	switch role, err := m.invoker.RunnableAs(ctx, m.def.Function); {
	case err == nil:
		m.runnable = true
		m.identityARN.Store(new(cmp.Or(role, m.def.Caller().ARN())))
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
	m.shardsMu.Lock()
	defer m.shardsMu.Unlock()
	m.expiry.Reset(session - time.Since(sent))
	epochs := make(map[uint32]uint64, len(leases.Leases))
	for _, lease := range leases.Leases {
		if epochs[lease.Shard] = lease.Epoch; active && m.shards[lease.Shard] == nil {
			m.shards[lease.Shard] = startShard(ctx, current, m, lease)
		}
	}
	for index, s := range m.shards {
		if epochs[index] != s.lease.Epoch {
			s.drain(revokeGrace)
		}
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

// reap forgets the shards that have stopped, and returns the leases of the others. The coordinator
// grants an omitted lease anew, with its latest checkpoint.
func (m *member) reap() (held []broker.HeldLease) {
	m.shardsMu.Lock()
	defer m.shardsMu.Unlock()
	for index, s := range m.shards {
		if s.stopped.Load() {
			delete(m.shards, index)
		} else {
			held = append(held, s.lease)
		}
	}
	return held
}

func (m *member) allShards() []*shard {
	m.shardsMu.Lock()
	defer m.shardsMu.Unlock()
	return slices.Collect(maps.Values(m.shards))
}

func (m *member) drain(grace time.Duration) {
	for _, s := range m.allShards() {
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
		m.progressed.notify()
		return
	}
	var changed []*shard
	var checkpoints []broker.GroupCheckpoint
	for _, s := range m.allShards() {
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
