package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Config is a load.
type Config struct {
	Putter   Putter
	Sender   Sender   // instead of a Putter
	Preparer Preparer // may be nil. With a rate, it gets each batch shortly before that is due
	Source   Source
	Recorder Recorder

	Callers  int           // how many batches may be under way at once
	Batch    int           // records in a put
	Pace     Pace          // without a rate, the callers begin one after the other during its ramp
	Duration time.Duration // 0: until ctx ends
	Timeout  time.Duration // of a put; 0: 30 s. A Sender has its own
}

const (
	defaultTimeout = 30 * time.Second

	// wakingLate is how late a timer may ring on an idle machine. So much is not held against
	// the target if the caller was waiting for the time.
	wakingLate = time.Millisecond

	// preparedAhead is time enough to encode and sign a batch. What takes longer is held against the target.
	preparedAhead = 5 * time.Millisecond

	// longestPause bounds how long a caller without a rate rests after a call that failed.
	longestPause = 50 * time.Millisecond
)

func (c *Config) validate() error {
	switch {
	case (c.Putter == nil) == (c.Sender == nil) || c.Source == nil || c.Recorder == nil:
		return errors.New("load: the configuration requires a putter or a sender, a source and a recorder")
	case c.Callers < 1 || c.Batch < 1 || c.Pace.Rate < 0 || c.Pace.Ramp < 0 || c.Duration < 0 || c.Timeout < 0:
		return fmt.Errorf("load: invalid configuration: %d callers, batches of %d, rate %v, ramp %v, duration %v, timeout %v",
			c.Callers, c.Batch, c.Pace.Rate, c.Pace.Ramp, c.Duration, c.Timeout)
	}
	return nil
}

// Run loads until the duration is over or ctx ends, and waits for the puts that are then
// under way: they are not given up.
func Run(ctx context.Context, cfg Config) error {
	if err := cfg.validate(); err != nil {
		return err
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	r := &run{Config: cfg, origin: time.Now()}
	defer context.AfterFunc(ctx, func() { r.interrupted() })()
	var callers sync.WaitGroup
	if cfg.Sender != nil {
		r.toSender(ctx)
		cfg.Callers = 0
	}
	for i := range cfg.Callers {
		callers.Go(func() {
			if cfg.Pace.Rate > 0 {
				r.atRate(ctx, i)
			} else {
				r.atWill(ctx, i)
			}
		})
	}
	callers.Wait()
	if cfg.Pace.Rate > 0 {
		r.tellMissed(ctx)
	}
	return nil
}

type run struct {
	Config
	origin time.Time
	next   atomic.Int64 // call

	once sync.Once
	cut  time.Time // when ctx ended
}

func (r *run) interrupted() time.Time {
	r.once.Do(func() { r.cut = time.Now() })
	return r.cut
}

// end is when the load ends, as far as is known.
func (r *run) end(ctx context.Context) (at time.Time, known bool) {
	if ctx.Err() != nil {
		at, known = r.interrupted(), true
	}
	if last := r.origin.Add(r.Duration); r.Duration > 0 && (!known || last.Before(at)) {
		at, known = last, true
	}
	return at, known
}

// atRate takes the next call that is due, waits for its time, and puts.
func (r *run) atRate(ctx context.Context, caller int) {
	var ahead time.Duration
	if r.Preparer != nil {
		ahead = preparedAhead
	}
	for {
		n := r.next.Add(1) - 1
		due := r.due(n)
		woken := r.wait(ctx, due.Add(-ahead))
		// A caller that was waiting for its call makes it, even if its timer rang after the end.
		if end, known := r.end(ctx); known && !(due.Before(end) && (woken || time.Now().Before(end))) {
			if due.Before(end) {
				r.Recorder.Missed(end, end.Sub(due), 1, int64(r.Batch))
			}
			return
		}
		late := time.Since(due)
		b := r.Source.Next(caller, due)
		if r.Preparer != nil {
			r.Preparer.Prepare(b)
			woken = sleep(context.WithoutCancel(ctx), time.Until(due))
			late = time.Since(due)
		}
		since := due
		if woken {
			since = due.Add(min(late, wakingLate))
		}
		r.put(ctx, caller, b, since)
	}
}

func (r *run) due(call int64) time.Time {
	return r.origin.Add(r.Pace.due(float64(call) * float64(r.Batch)))
}

// alike is the part of their wait by which calls that are told together may differ.
const alike = 1000

// tellMissed tells of the calls that were due and that no caller has come to. There may be
// millions, so those that have waited about as long are told at once.
func (r *run) tellMissed(ctx context.Context) {
	end, _ := r.end(ctx)
	for n := r.next.Load(); ; {
		due := r.due(n)
		waited := end.Sub(due)
		if waited <= 0 {
			return
		}
		last := due.Add(waited / alike)
		calls := max(1, int64((waited/alike).Seconds()*r.Pace.Rate/float64(r.Batch)))
		for calls > 1 && r.due(n+calls-1).After(last) { // the rate was still rising
			calls /= 2
		}
		r.Recorder.Missed(end, waited, calls, calls*int64(r.Batch))
		n += calls
	}
}

// wait waits for the time, or the end of the load if that is before, and tells whether there was a wait.
func (r *run) wait(ctx context.Context, due time.Time) bool {
	if end, known := r.end(ctx); known && end.Before(due) {
		due = end
	}
	return sleep(ctx, time.Until(due))
}

// sleep tells whether there was anything to wait for.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return false
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
	return true
}

// atWill puts one batch after the other.
func (r *run) atWill(ctx context.Context, caller int) {
	sleep(ctx, r.Pace.Ramp*time.Duration(caller)/time.Duration(r.Callers))
	for {
		end, known := r.end(ctx)
		now := time.Now() // not earlier: the first caller to notice that ctx has ended sets the end to the present
		if known && !now.Before(end) {
			return
		}
		b := r.Source.Next(caller, now) // to make it is the caller's own time
		if err := r.put(ctx, caller, b, time.Now()); err != nil {
			sleep(ctx, rand.N(longestPause)) // who is refused at once would only ask more often
		}
	}
}

func (r *run) put(ctx context.Context, caller int, b *Batch, since time.Time) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Timeout)
	defer cancel()
	c := Call{Caller: caller, Batch: b}
	sent := time.Now()
	c.Results, c.Err = r.Putter.Put(ctx, b)
	return r.ended(&c, since, sent)
}

// ended tells of a call that has its answer, and gives the error by which to judge it.
func (r *run) ended(c *Call, since, sent time.Time) error {
	if c.Results == nil && c.Err == nil {
		c.Err = stream.Errorf(stream.CodeInternal, "the put returned no result")
	}
	c.Ended = time.Now()
	c.Latency, c.Took = c.Ended.Sub(since), c.Ended.Sub(sent)
	r.Recorder.Ended(c)
	if c.Err == nil && len(c.Results) > 0 {
		return c.Results[0].Err
	}
	return c.Err
}
