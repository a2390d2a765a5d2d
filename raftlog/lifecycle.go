package raftlog

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/raftlog/internal/hclogger"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
)

// What the library is run with. Shorter timeouts cause elections when a disk is
// slow; longer ones delay failover (docs/internals/design/replication.md).
const (
	heartbeatTimeout = 1200 * time.Millisecond
	leaderLease      = 900 * time.Millisecond
	commitTimeout    = 500 * time.Millisecond
	// metaCommitTimeout is that of the metadata group: every node waits for what it
	// has to say, and its members hear what is committed when the next entry comes
	// or this time has passed.
	metaCommitTimeout = 50 * time.Millisecond
	// maxAppendEntries bounds how many proposals share one batch of the log, and
	// one of the state.
	maxAppendEntries = 64

	// patience is how long a stopping group waits for proposals under way; a
	// broken one does not wait long.
	patience       = 10 * time.Second
	brokenPatience = time.Second
)

func (g *Group) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(g.host.cfg.NodeID)
	c.HeartbeatTimeout, c.ElectionTimeout = heartbeatTimeout, heartbeatTimeout
	c.LeaderLeaseTimeout, c.CommitTimeout = leaderLease, commitTimeout
	if g.id == MetadataGroup {
		c.CommitTimeout = metaCommitTimeout
	}
	c.MaxAppendEntries, c.BatchApplyCh = maxAppendEntries, true
	c.ShutdownOnRemove = false
	c.NoSnapshotRestoreOnStart = true
	c.NoLegacyTelemetry = true
	t := g.host.cfg.Truncation
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = t.Trailing, t.Threshold, t.Interval
	c.Logger = hclogger.New(g.log)
	return c
}

// open brings the group up to the point where it votes and answers.
func (g *Group) open(sm StateMachine) error {
	h := g.host
	_, g.closer = sm.(Closer)
	if err := g.loadHistory(); err != nil {
		return err
	}
	applied, snap, err := snapshot.Load(h.cfg.Store, g.id)
	if err != nil {
		return err
	}
	installed, err := snapshot.LoadInstalled(h.cfg.Store, g.id)
	if err != nil {
		return err
	}
	g.fsm = newFSM(g.id, sm, applied)
	g.fsm.store, g.fsm.inLog = h.cfg.Store, h.logFile(g.id) == ""
	g.fsm.halt, g.fsm.fatal, g.fsm.watch = g.quarantine, h.onFatal, h.cfg.Observe.Applied

	c := h.logConfig(g.id, installed.Index, g.settled)
	c.OnDamage, c.Leads = g.quarantine, g.leading
	if f := h.cfg.Observe.LogWritten; f != nil {
		c.OnWritten = func(entries, bytes int, took time.Duration) { f(g.id, entries, bytes, took) }
	}
	if g.logs, err = logstore.Open(c); err != nil {
		return err
	}
	g.snaps = snapshot.NewStore(snapshot.Config{
		Group: g.id, Store: h.cfg.Store, Machine: sm, Log: g.logs, InStore: g.fsm.inLog, Applied: g.Applied,
		Number: func() uint64 { return h.spools.Add(1) }, Unreadable: g.quarantine, Unfit: g.unfit,
	}, applied, snap)
	g.fsm.snaps, g.fsm.synced = g.snaps, g.logs.Await
	latest := g.snaps.Latest()
	if err := g.logs.Check(latest.Index, latest.Term); err != nil {
		return err
	}
	if err := g.logs.Tidy(latest.Index); err != nil {
		return err
	}
	if err := sm.Restore(h.cfg.Store); err != nil {
		return fmt.Errorf("%w: restore the state machine: %w", storage.ErrCorrupt, err)
	}
	if err := g.shorten(); err != nil {
		return err
	}
	return g.start()
}

func (g *Group) unfit(reason error) {
	if f := g.host.cfg.Observe.Unfit; f != nil {
		f(g.id, reason)
	}
}

// settled is the index up to which the state machine needs no entry any more.
// It may be ahead of what is applied by entries that are none of its business.
func (g *Group) settled() uint64 { return max(g.fsm.applied(), g.snaps.Latest().Index) }

// shorten cuts a log that has grown over many short runs, none of which came to
// the library's own threshold.
func (g *Group) shorten() error {
	first, _ := g.logs.FirstIndex()
	last, _ := g.logs.LastIndex()
	t := g.host.cfg.Truncation
	if last-first < 2*(t.Trailing+t.Threshold) {
		return nil
	}
	s := g.snaps.Latest()
	s.Applied = g.Applied()
	if err := g.snaps.Take(s); err != nil {
		return err
	}
	return g.logs.DeleteRange(first, min(s.Applied, last-t.Trailing))
}

func (g *Group) start() error {
	var running atomic.Pointer[raft.Raft]
	g.backlog = &backlog{Log: g.logs, applied: g.settled, fed: g.fsm.applied, committed: func() uint64 {
		if r := running.Load(); r != nil {
			return r.CommitIndex()
		}
		return 0
	}}
	t, err := g.connect()
	if err != nil {
		return err
	}
	t.leads, t.synced, t.fill, t.log = g.leadsIn, g.logs.Synced, g.logs.Fill, g.log
	if g.id == MetadataGroup {
		t.pacer = newIdlePacer(commitTimeout)
		g.backlog.pacer = t.pacer
	}
	r, err := newRaft(g.raftConfig(), g.fsm, g.backlog, g.snaps, t)
	if err != nil {
		if p := g.host.failed.Load(); p != nil {
			err = *p // it is not the group that is broken
		}
		return errors.Join(err, t.Close())
	}
	r.RegisterObserver(raft.NewObserver(nil, false, g.observe))
	g.raft, g.transport = r, t
	g.started.Store(r) // after the observer, which ends what a leader has begun
	running.Store(r)
	voter := g.voter
	t.inbox.voter.Store(&voter)
	if g.monitor != nil {
		g.monitor.start()
	}
	if g.alone() {
		if err := t.inbox.elect(); err != nil { // then it comes when no leader has been heard of for long
			g.log.Warn("cannot start an election immediately; waiting for the election timeout", "error", err)
		}
	}
	return nil
}

// connect connects the group with those of other nodes, or with nobody.
func (g *Group) connect() (guarded, error) {
	t := newLoopback(g.host.cfg.NodeID)
	if tr := g.host.cfg.Transport; tr != nil {
		peers, err := tr.Group(g.id)
		if err != nil {
			return guarded{}, err
		}
		t = peers
	}
	owed, err := g.host.owed(g.id)
	if err != nil {
		return guarded{}, err
	}
	if m := g.monitor; m != nil {
		m.send, m.owed = t, owed.Index
		m.dropIfStale()
	}
	return guard(t, g.logs.Stuck, g.backlog.full, owed, g.monitor)
}

// newRaft starts the library, which panics when it can not read its log.
func newRaft(c *raft.Config, f raft.FSM, logs *backlog, snaps raft.SnapshotStore, t guarded) (r *raft.Raft, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: start: %v", storage.ErrCorrupt, p)
		}
	}()
	return raft.NewRaft(c, f, logs, logs, snaps, starting{t, logs.Run})
}

// starting is a transport that tells when the library has read what it needs for its start
// and is about to run. When its start returns it may have applied entries already.
type starting struct {
	guarded
	runs func()
}

// SetHeartbeatHandler is the last thing that the library calls before its goroutines begin.
func (s starting) SetHeartbeatHandler(f func(raft.RPC)) {
	s.runs()
	s.guarded.SetHeartbeatHandler(f)
}

// voter is the node if it votes by the newest configuration in the log here, and
// otherwise another that does; "" if none does.
func (g *Group) voter(node raft.ServerID) (other raft.ServerID) {
	for _, s := range g.started.Load().GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			if other = s.ID; other == node {
				break
			}
		}
	}
	return other
}

// alone tells whether this node is the only voter.
func (g *Group) alone() bool {
	voters := 0
	self := false
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
			self = self || string(s.ID) == g.host.cfg.NodeID
		}
	}
	return self && voters == 1
}

// Quarantine takes the group out of service, because what it has is damaged: it
// neither votes nor answers until it is opened again. It does not block.
func (g *Group) Quarantine(reason error) { g.quarantine(reason) }

// quarantine takes the group out of service, for as long as it is open: it
// neither votes nor answers. It does not block.
func (g *Group) quarantine(reason error) {
	if !g.damage.CompareAndSwap(nil, &reason) {
		return
	}
	g.nudge()
	if g.host.failed.Load() == nil { // else it is not the group that is broken
		g.log.Error("group quarantined", "reason", reason)
		if f := g.host.cfg.OnQuarantine; f != nil {
			f(g.id, reason)
		}
	}
	g.stop()
}

func (g *Group) isGone() bool {
	select {
	case <-g.gone:
		return true
	default:
		return false
	}
}

// stop begins to stop the group, once.
func (g *Group) stop() { g.stopping.Do(func() { go g.teardown() }) }

func (g *Group) teardown() {
	defer close(g.gone)
	<-g.opened
	drained := g.work.drain()
	marked := make(chan error, 1)
	go func() { marked <- g.markSuspect() }() // now, in case the process is killed before the group has stopped
	wait := patience
	if g.refusal() != nil {
		wait = brokenPatience
	}
	if g.host.failed.Load() != nil {
		g.follower.stop() // the library may not answer any more
	}
	if g.snaps != nil {
		g.snaps.Stop() // the library waits for what it sends
	}
	late := time.NewTimer(wait)
	defer late.Stop()
	select {
	case <-drained:
	case <-g.hurry:
	case <-late.C:
	}
	err := g.shutdown()
	g.follower.stop()
	if err == nil && g.monitor != nil && g.raft != nil {
		err = g.unlessStoreHangs(func() error { g.monitor.close(); return nil })
	}
	<-marked // its failure is repeated below
	if err == nil {
		err = errors.Join(g.markSuspect(), g.release()) // again, because a snapshot may have removed the mark
	}
	g.closeErr = err
	g.nudge()
}

// markSuspect makes a data group's quarantine outlast the process: the next snapshot keeps nothing of
// what is here, and a recovery prefers another replica. Damaged bytes are repaired in place, so they
// mark only a replica that could offer them to a snapshot.
func (g *Group) markSuspect() error {
	reason := g.damage.Load()
	if reason == nil || g.host.failed.Load() != nil || !g.closer && (g.id == MetadataGroup || damage.Physical(*reason)) {
		return nil
	}
	return g.unlessStoreHangs(func() error {
		b := g.host.cfg.Store.NewBatch()
		defer b.Close()
		snapshot.PutSuspect(b, g.id)
		return b.Commit(true)
	})
}

// unlessStoreHangs waits for a write, but only briefly once the store has failed.
func (g *Group) unlessStoreHangs(write func() error) error {
	done := make(chan error, 1)
	go func() { done <- write() }()
	select {
	case err := <-done:
		return err
	case <-g.host.dead: // as in shutdown
	}
	select {
	case err := <-done:
		return err
	case <-time.After(brokenPatience):
		return fmt.Errorf("%w: %w", ErrHangs, g.refusal())
	}
}

// release lets go of what open has opened.
func (g *Group) release() error {
	var err error
	if g.snaps != nil {
		err = g.snaps.Close()
	}
	if g.logs != nil {
		err = errors.Join(err, g.logs.Close())
	}
	return err
}

// shutdown stops the library. If the store has failed, it may be stuck in a
// write that never returns: then it is left to the end of the process, and so
// is the log.
func (g *Group) shutdown() error {
	if g.raft == nil {
		return nil
	}
	down := make(chan struct{})
	go func() {
		defer close(down)
		_ = g.transport.Close()       // else the library waits for what it has sent
		_ = g.raft.Shutdown().Error() // it has none
	}()
	select {
	case <-down:
		return nil
	case <-g.host.dead:
	}
	select {
	case <-down:
		return nil
	case <-time.After(brokenPatience):
		return fmt.Errorf("%w: %w", ErrHangs, g.refusal())
	}
}

// Close stops the group: proposals under way are awaited as long as ctx
// allows, later ones fail with ErrStopped. If ctx ends before the group has
// stopped, it goes on stopping alone.
func (g *Group) Close(ctx context.Context) error {
	g.stop()
	select {
	case <-g.gone:
	case <-ctx.Done():
		g.hurried.Do(func() { close(g.hurry) })
		return fmt.Errorf("stop group %d: %w", g.id, ctx.Err())
	}
	if g.closeErr != nil {
		return fmt.Errorf("stop group %d: %w", g.id, g.closeErr)
	}
	return nil
}

// closeFully is Close that waits for the end of a group that was hurried, too.
func (g *Group) closeFully(ctx context.Context) error {
	err := g.Close(ctx)
	if err == nil || g.isGone() {
		return err
	}
	<-g.gone
	return errors.Join(err, g.closeErr)
}
