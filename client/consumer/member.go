package consumer

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// attend keeps the membership until ctx ends, or until there is no use in going on.
func (c *Consumer) attend(ctx context.Context) error {
	for {
		pause, err := c.beat(ctx)
		if ctx.Err() != nil {
			return nil
		}
		// A group that is full may have room some day, but who waits for it waits unseen.
		if err != nil && (hopeless(err) || stream.CodeOf(err) == stream.CodeLimitExceeded) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-c.changed:
		case err := <-c.failed:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// hopeless tells whether the same call will never succeed.
func hopeless(err error) bool {
	return !stream.CodeOf(err).Retryable() || errors.Is(err, client.ErrClosed)
}

// patience is how long a node may take to answer, so that there is time to ask others
// before the session is over.
func (c *Consumer) patience() time.Duration { return c.cfg.session / 3 }

// beat sends a heartbeat and does what the answer says. It tells when the next is due.
func (c *Consumer) beat(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience())
	defer cancel()
	held, sent := c.held(), time.Now()
	if c.unconfirmed.IsZero() {
		c.unconfirmed = sent
	}
	c.heartbeats++
	a, err := c.groups.Heartbeat(ctx, c.stream, client.Heartbeat{
		Group: c.group, Member: c.id, Label: c.cfg.label, Held: held, Session: c.cfg.session, Start: c.cfg.start,
		StreamID: c.streamID, Sequence: c.heartbeats, Release: c.cfg.releaseTimeout(), Filter: c.cfg.filter,
	})
	if !errors.Is(ctx.Err(), context.Canceled) {
		each(c.cfg.hooks, func(h HeartbeatHook) { h.OnHeartbeat(err) })
	}
	if err != nil {
		return pauseBelow(500 * time.Millisecond), err
	}
	// A missing lease may have been revoked in a response that was lost.
	c.assign(held, a, c.unconfirmed)
	c.unconfirmed = time.Time{}
	// This comes last, so that after a lapse no handler starts on a shard that has been lost.
	c.gate.change(func() { c.gate.session.extend(sent.Add(safePart(c.cfg.session))) })
	return a.Next, nil
}

// held are the leases that the member works on, or is going to when it has done with an
// earlier one of the same shard.
func (c *Consumer) held() []client.HeldLease {
	c.mu.Lock()
	defer c.mu.Unlock()
	held := make([]client.HeldLease, 0, len(c.readers))
	for _, r := range c.readers {
		if r.then != nil {
			held = append(held, r.then.HeldLease)
		} else {
			held = append(held, r.lease.HeldLease)
		}
	}
	return held
}

// assign begins and ends the reading of shards. held is what the cluster was told. A lease that is
// missing for the first time was revoked no earlier than revoked.
func (c *Consumer) assign(held []client.HeldLease, a client.Leases, revoked time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !planted.On(planted.ConsumerAnyStream) {
		c.streamID = cmp.Or(c.streamID, a.StreamID)
	}
	wanted := make(map[string]bool, len(a.Leases))
	for _, l := range a.Leases {
		wanted[l.Shard] = true
		r := c.readers[l.Shard]
		switch {
		case r == nil && slices.Contains(held, l.HeldLease):
			// It has ended since. The next heartbeat says so.
		case r == nil:
			c.begin(l)
		case r.lease.Epoch != l.Epoch:
			r.then = &l
			r.lose(stream.Errorf(stream.CodeFenced, "lost the lease on shard %s: the group was reset or the shard was reassigned", l.Shard))
		}
	}
	for shard, r := range c.readers {
		if !wanted[shard] {
			r.then = nil
			r.revoke(revoked, safePart(max(c.cfg.session, a.Release)))
		}
	}
}

// begin reads a shard. c.mu is held.
func (c *Consumer) begin(l client.Lease) {
	if c.stopping || c.failing.Load() {
		return
	}
	r := newReader(c, l)
	c.readers[l.Shard] = r
	c.reading.Go(r.run)
}

// ended takes a reader off the list. Whoever waits for the shard hears of it at once.
func (c *Consumer) ended(r *reader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.readers, r.lease.Shard)
	if r.then != nil {
		c.begin(*r.then)
	}
	if c.stopping && len(c.readers) == 0 {
		close(c.idle)
	}
	signal(c.changed)
}

// leave gives all shards back and says good-bye. Until the last handler has ended, others
// must not think that the member is dead.
func (c *Consumer) leave() {
	c.mu.Lock()
	c.stopping = true
	if len(c.readers) == 0 {
		close(c.idle)
	}
	for _, r := range c.readers {
		r.then = nil
		r.giveBack()
	}
	c.mu.Unlock()
	pause := c.patience() / 10 // a heartbeat may have been due, or been canceled
	for waiting := true; waiting; {
		select {
		case <-c.idle:
			waiting = false
		case <-time.After(pause):
			pause, _ = c.beat(c.working) // what it assigns is not begun
		}
	}
	c.reading.Wait()
	ctx, cancel := context.WithTimeout(c.working, c.patience())
	defer cancel()
	// If this fails the cluster gives the shards away when the session is over.
	_, _ = c.groups.Heartbeat(ctx, c.stream, client.Heartbeat{Group: c.group, Member: c.id, Leave: true, Session: c.cfg.session, StreamID: c.streamID})
}

func pauseBelow(most time.Duration) time.Duration { return rand.N(most) + time.Millisecond }
