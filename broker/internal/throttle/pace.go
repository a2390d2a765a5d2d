package throttle

import (
	"maps"
	"time"

	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

// Consumer identifies a registered consumer of a stream. The zero value stands for anonymous subscribers.
type Consumer struct {
	Name       string
	CreatedSec int64
}

// allowance is the bytes that a subscriber may still read from a shard. It outlives its subscription
// until it is full again, because a fresh one for each subscription would reward reconnecting.
// shardState.mu guards it.
type allowance struct {
	bytes quota.Bucket
	users int
}

func newAllowance(now time.Time) *allowance {
	perSecond := quota.Kinesis().ConsumerBytes
	return &allowance{bytes: quota.NewBucket(perSecond, perSecond, now)}
}

// obsolete reports whether a new allowance would be the same.
func (a *allowance) obsolete(now time.Time) bool {
	return a.users == 0 && a.bytes.Level(now) >= quota.Kinesis().ConsumerBytes
}

// allowances holds the allowances of one shard on this node.
type allowances struct {
	// registered has one for each consumer, which a subscription shares with the one that it replaces.
	registered map[Consumer]*allowance
	// parked has those of anonymous subscriptions that have ended, the newest last. Anonymous subscribers
	// cannot be told apart, so the next one inherits the newest. That delays it by one read at most.
	parked []*allowance
}

func (all *allowances) acquire(c Consumer, now time.Time) (a *allowance) {
	switch last := len(all.parked) - 1; {
	case c != Consumer{}:
		maps.DeleteFunc(all.registered, func(_ Consumer, a *allowance) bool { return a.obsolete(now) })
		if all.registered == nil {
			all.registered = map[Consumer]*allowance{}
		}
		if a = all.registered[c]; a == nil {
			a = newAllowance(now)
			all.registered[c] = a
		}
	case last >= 0:
		a, all.parked = all.parked[last], all.parked[:last]
	default:
		a = newAllowance(now)
	}
	a.users++
	return a
}

func (all *allowances) release(c Consumer, a *allowance, now time.Time) {
	a.users--
	for len(all.parked) > 0 && all.parked[0].obsolete(now) {
		all.parked = all.parked[1:]
	}
	if c == (Consumer{}) && !a.obsolete(now) {
		all.parked = append(all.parked, a)
	}
}

// Pace holds one subscription to 2 MiB/s, after a burst of 2 MiB. It rejects nothing: a read of any
// size is charged afterwards, and the next one waits until the debt is paid. A nil Pace has no limit.
// It is not safe for concurrent use.
type Pace struct {
	now      func() time.Time
	shard    *shardState
	consumer Consumer

	// allowance is nil before the first read. Acquiring it late gives the node time to notice that the
	// subscriber's previous subscription has ended.
	allowance *allowance
	cleared   bool // the next read may start
	counted   bool // the wait for the next read is in the shard's counters
}

// Pace returns the rate limit of a new subscription on this node. The caller must close it.
func (svc *Service) Pace(shard stream.ShardID, c Consumer) *Pace {
	return &Pace{now: svc.cluster.Now, shard: svc.shards.get(shard), consumer: c}
}

// Wait returns how long the next read must wait. Once that is 0, it stays 0 until the next Charge.
func (p *Pace) Wait() time.Duration {
	if p == nil || p.cleared {
		return 0
	}
	now := p.now()
	p.shard.mu.Lock()
	defer p.shard.mu.Unlock()
	wait := p.bucket(now).Wait(now)
	if p.cleared = wait == 0; !p.cleared && !p.counted {
		p.counted = true
		p.shard.readDelay.Add(int64(wait))
		if p.consumer == (Consumer{}) { // Kinesis does not count the waits of enhanced fan-out as throttling
			p.shard.readThrottles.Add(1)
		}
	}
	return wait
}

// Charge charges the bytes of a read. A negative number refunds bytes that were read but not delivered.
func (p *Pace) Charge(bytes int) {
	if p == nil || bytes == 0 {
		return
	}
	now := p.now()
	p.shard.mu.Lock()
	defer p.shard.mu.Unlock()
	b := p.bucket(now)
	b.Spend(now, max(float64(bytes), b.Level(now)-quota.Kinesis().ConsumerBytes)) // a refund must not overfill it
	p.cleared, p.counted = false, false
}

// bucket needs p.shard.mu.
func (p *Pace) bucket(now time.Time) *quota.Bucket {
	if p.allowance == nil {
		p.allowance = p.shard.allowances.acquire(p.consumer, now)
	}
	return &p.allowance.bytes
}

// Close leaves the subscription's debt to its successor. It may be called again.
func (p *Pace) Close() {
	if p == nil || p.allowance == nil {
		return
	}
	now := p.now()
	p.shard.mu.Lock()
	defer p.shard.mu.Unlock()
	p.shard.allowances.release(p.consumer, p.allowance, now)
	p.allowance, p.cleared = nil, true
}

// Delayed returns the shards of which this node has delayed a subscription.
func (svc *Service) Delayed() (ids []stream.ShardID) {
	for id, rt := range svc.shards.m.Range {
		if rt.(*shardState).readDelay.Load() > 0 {
			ids = append(ids, id.(stream.ShardID))
		}
	}
	return ids
}
