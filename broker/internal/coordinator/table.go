package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/consumergroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// groupTable holds the consumer groups that this node coordinates or has coordinated. It can be
// rebuilt from the store.
type groupTable struct {
	mu sync.Mutex
	of map[shardlog.ConsumerGroup]*groupState
}

// groupState is the coordinator's state of a consumer group; heartbeats are recorded nowhere else.
// lock guards the fields between it and mu.
type groupState struct {
	of   shardlog.ConsumerGroup
	lock chan struct{} // a mutex that can be awaited with a context

	gone            bool                           // removed from the table
	term            uint64                         // the Raft term in which it was loaded
	group           *consumergroup.Group           // nil until loaded
	stored          map[uint32]consumergroup.Lease // by shard, the stored leases that name an owner
	record          shardlog.GroupRecord
	stream          *metadata.Stream // the state last passed to group
	listed          time.Duration
	verified        time.Duration // when this node last proved that it leads
	changed         bool          // since the last generation
	rebalances      uint64
	unreadableSince time.Duration            // 0 if all checkpoints can be read
	backoffUntil    map[uint32]time.Duration // by data group; see leaseBackoff

	mu      sync.Mutex
	heard   map[string]time.Duration // heartbeats since the lock was last taken
	members int                      // readable without lock
	raised  uint64                   // rebalances, likewise
}

// take locks a consumer group, or fails when ctx ends.
func (c *groupTable) take(ctx context.Context, of shardlog.ConsumerGroup, member string, now time.Duration) (*groupState, error) {
	for {
		k := c.get(of)
		k.hear(member, now)
		select {
		case k.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "timed out waiting behind other members' requests")
		}
		if !k.gone {
			return k, nil
		}
		<-k.lock
	}
}

func (c *groupTable) get(of shardlog.ConsumerGroup) *groupState {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.of[of]
	if k == nil {
		k = &groupState{of: of, lock: make(chan struct{}, 1), heard: map[string]time.Duration{}, backoffUntil: map[uint32]time.Duration{}}
		if c.of == nil {
			c.of = map[shardlog.ConsumerGroup]*groupState{}
		}
		c.of[of] = k
	}
	return k
}

// forget removes a consumer group from the table. The caller holds its lock.
func (c *groupTable) forget(k *groupState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k.gone = true
	delete(c.of, k.of)
}

// hear records a heartbeat before it waits for the lock, so that no member expires in the queue.
func (k *groupState) hear(member string, now time.Duration) {
	if member == "" {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.heard[member] = now
}

// expireMembers applies the queued heartbeats and removes members whose sessions have expired.
func (k *groupState) expireMembers(now time.Duration) {
	k.mu.Lock()
	for id, at := range k.heard {
		k.group.Heard(id, at)
	}
	clear(k.heard)
	k.mu.Unlock()
	if k.group.Expire(now) {
		k.changed = true
	}
}

// unlock publishes the counters and releases the lock.
func (k *groupState) unlock() {
	k.mu.Lock()
	k.members, k.raised = 0, k.rebalances
	if k.group != nil {
		k.members = k.group.Size()
	}
	k.mu.Unlock()
	<-k.lock
}

// members returns a consumer group's size at its last heartbeat.
func (c *groupTable) members(of shardlog.ConsumerGroup) int {
	c.mu.Lock()
	k := c.of[of]
	c.mu.Unlock()
	if k == nil {
		return 0
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.members
}

// sweep removes consumer groups that have no members or that another node coordinates. A group stays while a
// stored lease names an expired member, because loading it again would give that member a new session.
func (c *groupTable) sweep(now time.Duration, leads func(*groupState) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for of, k := range c.of {
		select {
		case k.lock <- struct{}{}:
		default:
			continue // it is in use
		}
		if k.group != nil {
			k.expireMembers(now)
		}
		if k.group == nil || k.group.Size() == 0 && len(k.stored) == 0 || !leads(k) {
			k.gone = true
			delete(c.of, of)
		}
		k.unlock()
	}
}

// each reports the counters of every consumer group in the table.
func (c *groupTable) each(tell func(of shardlog.ConsumerGroup, members int, rebalances uint64)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for of, k := range c.of {
		k.mu.Lock()
		members, raised := k.members, k.raised
		k.mu.Unlock()
		tell(of, members, raised)
	}
}
