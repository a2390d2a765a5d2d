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

// groupTable are the consumer groups that this node coordinates, or did. What they know
// can be learnt again.
type groupTable struct {
	mu sync.Mutex
	of map[shardlog.ConsumerGroup]*groupState
}

// groupState is what the leader of a data group knows of a consumer group: heartbeats are
// nowhere else. What is below turn belongs to whoever has it.
type groupState struct {
	of   shardlog.ConsumerGroup
	lock chan struct{} // a mutex that can be awaited with a context

	gone            bool                 // another has taken its place
	term            uint64               // in which it was learnt
	group           *consumergroup.Group // nil: nothing is known
	record          shardlog.GroupRecord
	stream          *metadata.Stream // as the group has heard of it
	listed          time.Duration
	changed         bool // since the generation was raised
	rebalances      uint64
	unreadableSince time.Duration            // since when checkpoints can not be read; 0: they can
	backoffUntil    map[uint32]time.Duration // until when data groups are not asked for leases

	mu      sync.Mutex
	heard   map[string]time.Duration // who has called since the last turn
	members int                      // for those who do not wait for a turn
	raised  uint64                   // rebalances, likewise
}

// take waits for the turn of a consumer group.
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

// forget is called by who has the turn.
func (c *groupTable) forget(k *groupState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k.gone = true
	delete(c.of, k.of)
}

// hear notes a heartbeat that waits for its turn: nobody expires in the queue.
func (k *groupState) hear(member string, now time.Duration) {
	if member == "" {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.heard[member] = now
}

// expireMembers lets the group know who was heard, and forget who was not.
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

// unlock ends a turn.
func (k *groupState) unlock() {
	k.mu.Lock()
	k.members, k.raised = 0, k.rebalances
	if k.group != nil {
		k.members = k.group.Size()
	}
	k.mu.Unlock()
	<-k.lock
}

// members is how many members a consumer group had at its last heartbeat.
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

// sweep forgets consumer groups without members, and those that others coordinate now.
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
		if k.group == nil || k.group.Size() == 0 || !leads(k) {
			k.gone = true
			delete(c.of, of)
		}
		<-k.lock
	}
}

// each tells the counters of consumer groups that have members.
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
