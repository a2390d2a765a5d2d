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
	// longCallFactor identifies a call that reached its leader: one that ran for this many leader
	// timeouts. If it then fails, the timeout starts again.
	longCallFactor = 2
	// QueryTimeout bounds a quick query to another node, such as who leads a group.
	QueryTimeout = time.Second
	// staleAfter is how long a group must be leaderless before its replicas serve stale reads.
	staleAfter = 3 * time.Second
)

var (
	// ErrNoLeader means that the call had no effect because it did not reach the group's leader.
	ErrNoLeader         = stream.Errorf(stream.CodeUnavailable, "the data group has no leader right now")
	errNoMetadataLeader = stream.Errorf(stream.CodeUnavailable, "the metadata group has no leader right now: a majority of its nodes must be running")
)

// leaderCache remembers the leaders of groups that have no replica on this node, and since when each
// group has been leaderless.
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

// missing records that a group has no leader, and returns for how long.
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

// found records that a group has a leader again.
func (l *leaderCache) found(group uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.absent, group)
}

// KnownLeader returns a group's leader without asking other nodes, or "" if it is unknown.
func (c *Cluster) KnownLeader(group uint32) string {
	if group == raftlog.MetadataGroup {
		return c.metaGroup().LeaderID()
	}
	if g := c.Replica(group); g != nil {
		return g.Raft.LeaderID()
	}
	return c.leaders.get(group)
}

// Leader returns a group's leader, asking the group's replicas if necessary, or "" if none of them
// knows.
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

// askReplicas asks all replicas of a group in parallel who leads it, so that a frozen one causes no
// delay.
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

// isMember reports whether this node has a replica that receives the leader's heartbeats: one that has
// been added to the group and is neither removed nor quarantined.
func (c *Cluster) isMember(group uint32) bool {
	g := c.Replica(group)
	if g == nil || !slices.Contains(c.meta.Topology().Replicas(group), c.NodeID()) {
		return false
	}
	// Use the latest membership in the log: a removed replica may never learn that its removal was
	// committed.
	return g.Raft.Status().Quarantined == nil && slices.ContainsFunc(g.Raft.Members(), func(m raftlog.Member) bool { return m.Node == c.NodeID() })
}

// ForgetLeader discards the cached leader of a group after node turned out not to lead it.
func (c *Cluster) ForgetLeader(group uint32, node string) {
	if c.Replica(group) == nil && c.leaders.get(group) == node {
		c.leaders.set(group, "")
	}
}

// leaderlessFor returns how long a group has been without a leader. For a group of which this node is
// not a member, the first call after a failure to find the leader starts the clock.
func (c *Cluster) leaderlessFor(group uint32) time.Duration {
	if group == raftlog.MetadataGroup {
		return c.metaTenure.vacantFor()
	}
	if r := c.Replica(group); r != nil && c.isMember(group) {
		return r.tenure.vacantFor()
	}
	return c.leaders.missing(group, time.Now())
}

// MayBeStale reports whether a group has been leaderless for long enough to allow stale reads. Call it
// only after failing to reach a leader, because the first call may start the clock.
func (c *Cluster) MayBeStale(group uint32) bool { return c.leaderlessFor(group) >= staleAfter }

// Outage reports whether a group has been leaderless for longer than an election takes, so that waiting
// for one is pointless. Like MayBeStale, call it only after failing to reach a leader.
func (c *Cluster) Outage(group uint32) bool { return c.leaderlessFor(group) >= c.cfg.LeaderTimeout }

// LongLeaderless is like MayBeStale, but can be called before trying the leader. It is false unless
// the local replica is a member, because no other replica would learn of a new leader.
func (c *Cluster) LongLeaderless(group uint32) bool {
	return !c.Standalone() && c.KnownLeader(group) == "" && c.isMember(group) && c.MayBeStale(group)
}

// WithLeader calls f with the ID of the group's leader, or with "" if that is this node. While there is
// no leader or f fails with CodeUnavailable, it retries for as long as a Retry allows.
func (c *Cluster) WithLeader(ctx context.Context, group uint32, f func(ctx context.Context, node string) error) error {
	return c.withLeader(ctx, group, false, f)
}

// WithLeaderUntilStale is WithLeader for a caller that can fall back on a replica. It stops retrying as
// soon as MayBeStale is true.
func (c *Cluster) WithLeaderUntilStale(ctx context.Context, group uint32, f func(ctx context.Context, node string) error) error {
	return c.withLeader(ctx, group, true, f)
}

func (c *Cluster) withLeader(ctx context.Context, group uint32, untilStale bool, f func(ctx context.Context, node string) error) error {
	if c.Standalone() {
		return f(ctx, "")
	}
	var retry Retry // starts at the first failure, which a read that waits for records may meet late
	defer func() { retry.Stop() }()
	err := error(ErrNoLeader)
	if group == raftlog.MetadataGroup {
		err = errNoMetadataLeader
	}
	for {
		begun := time.Now()
		if node := c.Leader(ctx, group); node != "" {
			if node == c.NodeID() {
				node = ""
			}
			err = c.callLeader(ctx, group, node, f)
			if stream.CodeOf(err) != stream.CodeUnavailable {
				return err
			}
			c.ForgetLeader(group, node)
		}
		if retry.state == nil || time.Since(begun) > longCallFactor*max(c.cfg.LeaderTimeout, QueryTimeout) {
			retry.Stop()
			retry = c.NewRetry(ctx)
		}
		leaderless := c.leaderlessFor(group)
		if untilStale && leaderless >= staleAfter || !retry.WaitIf(func() bool { return leaderless < c.cfg.LeaderTimeout }) {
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

// handleLeader returns the leader of a group as known to this node.
func (c *Cluster) handleLeader(_ context.Context, group uint32) (string, error) {
	return c.KnownLeader(group), nil
}

// RememberLeader records a hint about who leads a group of which this node has no replica.
func (c *Cluster) RememberLeader(group uint32, node string) { c.leaders.set(group, node) }
