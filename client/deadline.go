package client

import (
	"context"
	"time"
)

// A timer for each Put would cost a fifth of its CPU time. A shared message therefore has one, for the
// deadline of its first Put. When that fires, the message is overdue, and each Put starts its own.

// watchDeadline makes sure that w hears when c is overdue. l.mu is held.
func (l *lane) watchDeadline(c *call, w *waiter, deadline time.Time) {
	if c.overdue {
		w.done <- reply{overdue: true}
	}
	if c.timer != nil {
		return
	}
	c.timer = time.AfterFunc(time.Until(deadline), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		c.ending.Lock()
		defer c.ending.Unlock()
		if c.overdue = !c.ended; c.overdue {
			for _, w := range c.waiters {
				w.done <- reply{overdue: true}
			}
		}
	})
}

// stopTimer must be called before the waiters get their replies, because they are reused afterwards.
func (c *call) stopTimer() {
	if c.timer != nil {
		c.timer.Stop()
		c.ending.Lock()
		defer c.ending.Unlock()
		c.ended = true
	}
}

// await returns the reply to a shared Put, unless ctx ends or the deadline passes, which may be zero.
func (w *waiter) await(ctx context.Context, deadline time.Time) (reply, error) {
	select {
	case r := <-w.done:
		if !r.overdue {
			return r, nil
		}
	case <-ctx.Done():
		return reply{}, ctx.Err()
	}
	ctx, cancel := until(ctx, deadline)
	defer cancel()
	return w.await(ctx, time.Time{})
}
