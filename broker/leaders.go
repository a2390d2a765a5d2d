package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	// leaderPatience is how long a call waits for a group to have a leader that
	// takes it. A hand-over takes milliseconds, an election seconds: those who call
	// then try again.
	leaderPatience = 2 * time.Second
	leaderRetry    = 15 * time.Millisecond
	// takenAfter is after how many times leaderPatience a call has surely found its
	// leader: if that then fails, it is given as much patience again.
	takenAfter = 3
	// askPatience is how long another node may take to say who leads.
	askPatience = time.Second
	// staleAfter is how long a group has been without a leader before a replica
	// serves what it has.
	staleAfter = 3 * time.Second
)

var (
	errNoLeader     = stream.Errorf(stream.CodeUnavailable, "the shard's group has no leader right now")
	errNoMetaLeader = stream.Errorf(stream.CodeUnavailable, "the metadata group has no leader right now: a majority of its nodes must be running")
)

// leaders remembers who leads groups that this node has no replica of, and since
// when groups have had no leader.
type leaders struct {
	mu     sync.Mutex
	known  map[uint32]string
	absent map[uint32]time.Time
}

func (l *leaders) get(group uint32) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known[group]
}

func (l *leaders) set(group uint32, node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known == nil {
		l.known, l.absent = map[uint32]string{}, map[uint32]time.Time{}
	}
	l.known[group] = node
	if node != "" {
		delete(l.absent, group)
	}
}

// missing notes that a group has no leader, and tells for how long.
func (l *leaders) missing(group uint32, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known == nil {
		l.known, l.absent = map[uint32]string{}, map[uint32]time.Time{}
	}
	since, ok := l.absent[group]
	if !ok {
		l.absent[group] = now
		return 0
	}
	return now.Sub(since)
}

// found forgets that a group had no leader.
func (l *leaders) found(group uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.absent, group)
}

// self is this node's name among the others; "" for a node that is alone.
func (b *Broker) self() string { return b.cfg.NodeID }

// leaderNow is the node that leads a group as far as this node knows, "" if it
// does not.
func (b *Broker) leaderNow(group uint32) string {
	if group == raftlog.MetadataGroup {
		return b.metaGroup().LeaderID()
	}
	if g := b.group(group); g != nil {
		return g.raft.LeaderID()
	}
	return b.leaders.get(group)
}

// leader is the node that leads a group. It asks the group's replicas if it must;
// "" if none of them knows.
func (b *Broker) leader(ctx context.Context, group uint32) string {
	if id := b.leaderNow(group); id != "" {
		b.leaders.found(group)
		return id
	}
	if group == raftlog.MetadataGroup || b.counts(group) {
		return "" // no other replica is likely to know more
	}
	id := b.askThese(ctx, group, b.meta.Topology().Replicas(group))
	if id != "" {
		b.leaders.set(group, id)
	}
	return id
}

// askThese asks all replicas of a group at once who leads it, since one that is
// frozen must not keep this node from hearing it from another.
func (b *Broker) askThese(ctx context.Context, group uint32, replicas []string) string {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	answers := make(chan string, len(replicas))
	for _, node := range replicas {
		go func() {
			id := ""
			if node != b.self() {
				if told, err := callPeer[string](ctx, b, node, callLeader, group); err == nil {
					id = told
				}
			}
			answers <- id
		}()
	}
	for range replicas {
		if id := <-answers; id != "" && id != b.self() {
			return id
		}
	}
	return ""
}

// counts tells whether this node has a replica of a group that hears its leader:
// not one that is empty and to be added, was taken out, or is out of service.
func (b *Broker) counts(group uint32) bool {
	g := b.group(group)
	if g == nil || !slices.Contains(b.meta.Topology().Replicas(group), b.self()) {
		return false
	}
	// By its log: one that was taken out may never hear that this was committed.
	return g.raft.Status().Quarantined == nil && slices.ContainsFunc(g.raft.Members(), func(m raftlog.Member) bool { return m.Node == b.self() })
}

// forgetLeader is told that a node did not lead a group after all.
func (b *Broker) forgetLeader(group uint32, node string) {
	if b.group(group) == nil && b.leaders.get(group) == node {
		b.leaders.set(group, "")
	}
}

// mayBeStale tells whether a group has been without a leader for so long that
// its replicas serve what they have.
func (b *Broker) mayBeStale(group uint32) bool {
	return b.leaders.missing(group, time.Now()) >= staleAfter
}

// longLeaderless tells at once what mayBeStale would after leaderPatience. A replica that does not count
// would not hear of a leader: its node has to ask.
func (b *Broker) longLeaderless(group uint32) bool {
	return !b.alone() && b.leaderNow(group) == "" && b.counts(group) && b.mayBeStale(group)
}

// patiently repeats something that was refused for want of a leader, for a while.
type patiently struct {
	ctx    context.Context
	cancel context.CancelFunc
	b      *Broker
}

func (b *Broker) patiently(ctx context.Context) patiently {
	p := patiently{b: b}
	p.ctx, p.cancel = context.WithTimeout(ctx, b.cfg.leaderPatience)
	return p
}

// again waits a little and tells whether to go on.
func (p patiently) again() bool {
	wait := time.NewTimer(leaderRetry)
	defer wait.Stop()
	select {
	case <-wait.C:
		return true
	case <-p.ctx.Done():
		return false
	case <-p.b.ctx.Done():
		return false
	}
}

// atLeader has f done by the leader of a group: with "" by this node, else by the
// one named. It tries again while nothing is done for want of a leader.
func (b *Broker) atLeader(ctx context.Context, group uint32, f func(ctx context.Context, node string) error) error {
	if b.deps.Peers == nil {
		return f(ctx, "")
	}
	p := b.patiently(ctx)
	defer func() { p.cancel() }()
	err := error(errNoLeader)
	if group == raftlog.MetadataGroup {
		err = errNoMetaLeader
	}
	for {
		node := b.leader(ctx, group)
		if node != "" {
			begun := time.Now()
			if node == b.self() {
				node = ""
			}
			err = b.askLeader(ctx, group, node, f)
			if stream.CodeOf(err) != stream.CodeUnavailable {
				return err
			}
			b.forgetLeader(group, node)
			if time.Since(begun) > takenAfter*b.cfg.leaderPatience { // it was done for a while, as a read that waits is
				p.cancel()
				p = b.patiently(ctx)
			}
		}
		if !p.again() {
			return err
		}
	}
}

func (b *Broker) askLeader(ctx context.Context, group uint32, node string, f func(ctx context.Context, node string) error) error {
	if node == "" {
		return f(ctx, node)
	}
	ctx, cancel := b.whileLeads(ctx, group, node)
	defer cancel()
	return f(ctx, node)
}

// atMeta has a call of the control plane done by the leader of the metadata.
func atMeta[Q, A any](ctx context.Context, b *Broker, name string, q Q, here func(context.Context, Q) (A, error)) (answer A, err error) {
	err = b.atLeader(ctx, raftlog.MetadataGroup, func(ctx context.Context, node string) (err error) {
		answer, err = atNode(ctx, b, node, name, q, here)
		return err
	})
	return answer, err
}

// changeMeta is atMeta for a change. Afterwards this node knows of it, if it can: whoever
// calls it next finds what he has done.
func changeMeta[Q, A any](ctx context.Context, b *Broker, name string, q Q, here func(context.Context, Q) (A, error)) (A, error) {
	answer, err := atMeta(ctx, b, name, q, here)
	if leads, _ := b.metaGroup().Leadership(); err == nil && !leads {
		_ = b.freshen(ctx) // the change was made, whether this node has heard of it or not
	}
	if err == nil {
		b.awaitChange(ctx, q)
	}
	return answer, err
}

// atNode has a call done by a node; "" is this one.
func atNode[Q, A any](ctx context.Context, b *Broker, node, name string, q Q, here func(context.Context, Q) (A, error)) (A, error) {
	if node == "" || node == b.self() {
		return here(ctx, q)
	}
	return callPeer[A](ctx, b, node, name, q)
}

// errNotFresh is why this node can not say that there is no such thing.
var errNotFresh = stream.Errorf(stream.CodeUnavailable, "this node cannot check right now whether the stream or shard exists")

// freshen returns when this node knows the metadata as its leader knew it at the
// time of the call. If it fails, what is not known may be there nevertheless.
func (b *Broker) freshen(ctx context.Context) error {
	if b.deps.Peers == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	asked := b.cfg.elapsed()
	index, err := atMeta(ctx, b, callIndex, nothing{}, b.Local().index)
	if err != nil {
		return errNotFresh
	}
	if err := b.catchUp(ctx, index); err != nil {
		return err
	}
	b.known.learnt(asked)
	return nil
}

// freshenEvery is how often is looked whether the metadata has come.
const freshenEvery = 5 * time.Millisecond

// index is the index of the metadata's log up to which everything is known here.
func (b Local) index(ctx context.Context, _ nothing) (uint64, error) {
	if err := verify(ctx, b.metaGroup()); err != nil {
		return 0, err
	}
	return b.metaGroup().Applied(), nil
}
