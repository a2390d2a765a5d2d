package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

const (
	// defaultLeaderTimeout is how long a call waits for a group to have a leader that
	// takes it. A hand-over takes milliseconds, an election seconds: those who call
	// then try again.
	defaultLeaderTimeout = 2 * time.Second
	RetryInterval        = 15 * time.Millisecond
	// longCallFactor is after how many times leaderPatience a call has surely found its
	// leader: if that then fails, it is given as much patience again.
	longCallFactor = 3
	// QueryTimeout is how long another node may take to say who leads.
	QueryTimeout = time.Second
	// staleAfter is how long a group has been without a leader before a replica
	// serves what it has.
	staleAfter = 3 * time.Second
)

var (
	ErrNoLeader         = stream.Errorf(stream.CodeUnavailable, "the shard's group has no leader right now")
	errNoMetadataLeader = stream.Errorf(stream.CodeUnavailable, "the metadata group has no leader right now: a majority of its nodes must be running")
)

// leaderCache remembers who leads groups that this node has no replica of, and since
// when groups have had no leader.
type leaderCache struct {
	mu     sync.Mutex
	known  map[uint32]string
	absent map[uint32]time.Time
}

func (l *leaderCache) get(group uint32) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known[group]
}

func (l *leaderCache) set(group uint32, node string) {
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
func (l *leaderCache) missing(group uint32, now time.Time) time.Duration {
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
func (l *leaderCache) found(group uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.absent, group)
}

// KnownLeader is the node that leads a group as far as this node knows, "" if it
// does not.
func (c *Cluster) KnownLeader(group uint32) string {
	if group == raftlog.MetadataGroup {
		return c.metaGroup().LeaderID()
	}
	if g := c.Replica(group); g != nil {
		return g.Raft.LeaderID()
	}
	return c.leaders.get(group)
}

// Leader is the node that leads a group. It asks the group's replicas if it must;
// "" if none of them knows.
func (c *Cluster) Leader(ctx context.Context, group uint32) string {
	if id := c.KnownLeader(group); id != "" {
		c.leaders.found(group)
		return id
	}
	if group == raftlog.MetadataGroup || c.isMember(group) {
		return "" // no other replica is likely to know more
	}
	id := c.askReplicas(ctx, group, c.meta.Topology().Replicas(group))
	if id != "" {
		c.RememberLeader(group, id)
	}
	return id
}

// askReplicas asks all replicas of a group at once who leads it, since one that is
// frozen must not keep this node from hearing it from another.
func (c *Cluster) askReplicas(ctx context.Context, group uint32, replicas []string) string {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	answers := make(chan string, len(replicas))
	for _, node := range replicas {
		go func() {
			id := ""
			if node != c.NodeID() {
				if told, err := AtNode(ctx, c, node, callGroupLeader, group); err == nil {
					id = told
				}
			}
			answers <- id
		}()
	}
	for range replicas {
		if id := <-answers; id != "" && id != c.NodeID() {
			return id
		}
	}
	return ""
}

// isMember tells whether this node has a replica of a group that hears its leader:
// not one that is empty and to be added, was taken out, or is out of service.
func (c *Cluster) isMember(group uint32) bool {
	g := c.Replica(group)
	if g == nil || !slices.Contains(c.meta.Topology().Replicas(group), c.NodeID()) {
		return false
	}
	// By its log: one that was taken out may never hear that this was committed.
	return g.Raft.Status().Quarantined == nil && slices.ContainsFunc(g.Raft.Members(), func(m raftlog.Member) bool { return m.Node == c.NodeID() })
}

// ForgetLeader is told that a node did not lead a group after all.
func (c *Cluster) ForgetLeader(group uint32, node string) {
	if c.Replica(group) == nil && c.leaders.get(group) == node {
		c.leaders.set(group, "")
	}
}

// MayBeStale tells whether a group has been without a leader for so long that
// its replicas serve what they have.
func (c *Cluster) MayBeStale(group uint32) bool {
	return c.leaders.missing(group, time.Now()) >= staleAfter
}

// LongLeaderless tells at once what mayBeStale would after leaderPatience. A replica that does not count
// would not hear of a leader: its node has to ask.
func (c *Cluster) LongLeaderless(group uint32) bool {
	return !c.Standalone() && c.KnownLeader(group) == "" && c.isMember(group) && c.MayBeStale(group)
}

// Retry repeats something that was refused for want of a leader, for a while.
type Retry struct {
	ctx    context.Context
	cancel context.CancelFunc
	c      *Cluster
}

func (c *Cluster) NewRetry(ctx context.Context) Retry {
	p := Retry{c: c}
	p.ctx, p.cancel = context.WithTimeout(ctx, c.cfg.LeaderTimeout)
	return p
}

// Wait waits a little and tells whether to go on.
func (p Retry) Wait() bool {
	wait := time.NewTimer(RetryInterval)
	defer wait.Stop()
	select {
	case <-wait.C:
		return true
	case <-p.ctx.Done():
		return false
	case <-p.c.ctx.Done():
		return false
	}
}

// WithLeader has f done by the leader of a group: with "" by this node, else by the
// one named. It tries again while nothing is done for want of a leader.
func (c *Cluster) WithLeader(ctx context.Context, group uint32, f func(ctx context.Context, node string) error) error {
	if c.Standalone() {
		return f(ctx, "")
	}
	p := c.NewRetry(ctx)
	defer func() { p.cancel() }()
	err := error(ErrNoLeader)
	if group == raftlog.MetadataGroup {
		err = errNoMetadataLeader
	}
	for {
		node := c.Leader(ctx, group)
		if node != "" {
			begun := time.Now()
			if node == c.NodeID() {
				node = ""
			}
			err = c.callLeader(ctx, group, node, f)
			if stream.CodeOf(err) != stream.CodeUnavailable {
				return err
			}
			c.ForgetLeader(group, node)
			if time.Since(begun) > longCallFactor*c.cfg.LeaderTimeout { // it was done for a while, as a read that waits is
				p.cancel()
				p = c.NewRetry(ctx)
			}
		}
		if !p.Wait() {
			return err
		}
	}
}

func (c *Cluster) callLeader(ctx context.Context, group uint32, node string, f func(ctx context.Context, node string) error) error {
	if node == "" {
		return f(ctx, node)
	}
	ctx, cancel := c.WhileLeader(ctx, group, node)
	defer cancel()
	return f(ctx, node)
}

// handleLeader is the leader of a group as far as this node knows.
func (c *Cluster) handleLeader(_ context.Context, group uint32) (string, error) {
	return c.KnownLeader(group), nil
}

// RememberLeader records a hint about who leads a group of which this node has no replica.
func (c *Cluster) RememberLeader(group uint32, node string) { c.leaders.set(group, node) }

// Stop releases the timer of a Retry.
func (p Retry) Stop() { p.cancel() }
