package flow

import (
	"sync/atomic"
	"time"
)

const (
	// pushEvery is the time for one small message of any subscription. Sending costs nearly as
	// much for one record as for twenty: with hundreds of subscribers each hears of new records
	// some milliseconds apart, and then of all that have gathered.
	pushEvery = 50 * time.Microsecond
	// pushAhead is how much of that time may be saved up: after a pause nobody waits.
	pushAhead = 100 * pushEvery
	// SmallPush is the size of the largest message that is paced.
	SmallPush = 32 << 10
)

// Pace spreads the small messages of all subscriptions over time.
type Pace struct {
	begun time.Time
	given atomic.Int64 // time since begun that is taken
}

// NewPace returns a Pace that starts at now.
func NewPace(now time.Time) *Pace { return &Pace{begun: now} }

// Next reserves the time for a message that is sent now, and returns when its subscription
// should send another.
func (p *Pace) Next(now time.Time) time.Time {
	at := int64(now.Sub(p.begun))
	for {
		was := p.given.Load()
		given := max(was, at-int64(pushAhead)) + int64(pushEvery)
		if p.given.CompareAndSwap(was, given) {
			return p.begun.Add(time.Duration(given))
		}
	}
}
