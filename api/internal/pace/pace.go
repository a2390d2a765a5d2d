// Package pace spreads the small messages of subscriptions over time. Sending costs nearly as much for one
// record as for twenty, so a node with many subscribers lets records gather between two messages.
package pace

import (
	"sync/atomic"
	"time"
)

const (
	// SmallMessage is the size of the largest message that is paced.
	SmallMessage = 32 << 10

	// turn is the time that each message reserves, which limits a node to 20,000 small messages per second.
	turn = 50 * time.Microsecond
	// savedTurns allows a burst of 100 messages without delay after an idle period.
	savedTurns = 100 * turn

	// Above busyRate messages per second and core, averaged over busyWindow, subscriptions send only at
	// multiples of Tick. They then wake together, and share system calls if they share a connection.
	busyRate   = 4000
	busyWindow = 100 * time.Millisecond
	// Tick is the most that this adds to a record's latency.
	Tick = 20 * time.Millisecond
)

// Pace schedules the next small message of each subscription. It is safe for concurrent use.
type Pace struct {
	begun time.Time
	cost  time.Duration // of a message at busyRate

	// Each of these is the time since begun up to which messages have used it.
	turns, load atomic.Int64
}

// New returns a Pace that starts at now, for a node with so many cores.
func New(now time.Time, cores int) *Pace {
	p := &Pace{begun: now, cost: time.Second / time.Duration(busyRate*cores)}
	p.load.Store(-int64(busyWindow))
	return p
}

// Next is NextTick, and also makes the messages of all subscriptions take turns.
func (p *Pace) Next(now time.Time) time.Time {
	at := now.Sub(p.begun)
	due := advance(&p.turns, func(used time.Duration) time.Duration { return max(used, at-savedTurns) + turn })
	return p.begun.Add(max(due, p.NextTick(now).Sub(p.begun)))
}

// NextTick counts a small message that is sent now, and returns when its subscription should send another:
// now, or at the next tick.
func (p *Pace) NextTick(now time.Time) time.Time {
	at := now.Sub(p.begun)
	// The load is capped, so that ticking ends soon after a burst.
	load := advance(&p.load, func(used time.Duration) time.Duration { return min(max(used, at-busyWindow)+p.cost, at+Tick) })
	if load <= at {
		return now
	}
	return p.begun.Add(at.Truncate(Tick) + Tick)
}

// advance replaces a time with a function of it, and returns the result.
func advance(t *atomic.Int64, next func(time.Duration) time.Duration) time.Duration {
	for {
		was := t.Load()
		if now := next(time.Duration(was)); t.CompareAndSwap(was, int64(now)) {
			return now
		}
	}
}
