package kinesis

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// subscriptionLife is how long a subscription lasts; its consumer makes a new one then.
	subscriptionLife = 5 * time.Minute
	// idleEvery is how often a subscriber hears something, if it is only that there is
	// nothing: five seconds are promised.
	idleEvery = 4 * time.Second
	// leastWait is the least time for each of the waits before an event: together with
	// idleEvery they must stay below five seconds.
	leastWait = 400 * time.Millisecond
	// firstWord is how soon one who begins hears it.
	firstWord = 100 * time.Millisecond
)

// subscription is what a broker.Subscription does.
type subscription interface {
	Next(ctx context.Context, maxBytes int) (broker.SubscriptionEvent, error)
	Idle() broker.SubscriptionEvent
	Rest() time.Duration
}

// feed tells one subscriber what there is. One goroutine may use it.
type feed struct {
	sub     subscription
	answers *answers
	pace    *pace.Pace
	record  int                                    // how large one may be
	told    func(*broker.SubscriptionEvent, error) // after each event

	patience time.Duration // until it is said that there is nothing
	behind   int64         // milliseconds; 0 once there was nothing more
	room     int           // of answers, for the event that is being sent
	progress pace.Progress
}

// events are what a subscriber is told, until the life of the subscription or ctx is over,
// or the shard at its end. An error is the last event. Each event is gone when the next is asked for.
func (f *feed) events(ctx context.Context) iter.Seq2[shape.Reply, error] {
	return func(yield func(shape.Reply, error) bool) {
		life, end := context.WithTimeout(ctx, subscriptionLife)
		defer end()
		defer func() { f.answers.leave(f.room) }()
		f.patience, f.behind = firstWord, 1 // for all that is known
		for life.Err() == nil {
			e, err := f.next(life)
			switch {
			case err != nil && life.Err() != nil:
				return
			case err != nil:
				yield(nil, err)
				f.told(&e, err)
				return
			}
			onlySkipped := e.Filtered && len(e.Blocks) == 0 && !e.Ended
			if onlySkipped && !f.progress.Due(e.MillisBehind) {
				continue // keep has given back the room
			}
			f.progress.Sent(e.MillisBehind)
			if !yield(func(o shape.Out) { subscriptionEvent(o, &e) }, nil) {
				return
			}
			if f.told(&e, nil); e.Ended {
				return
			}
			f.answers.leave(f.room)
			f.room = 0
			if len(e.Blocks) > 0 && e.MillisBehind == 0 && blockBytes(e.Blocks) <= pace.SmallMessage {
				if rest := time.Until(f.pace.NextTick(time.Now())); rest > 0 {
					retry.Sleep(life, rest)
				}
			}
		}
	}
}

// next is the next event. Who is behind gets records once its rate allows it and there is memory for them. Who
// is not waits for new ones, which are in memory when they come. Both hear something after a while.
func (f *feed) next(ctx context.Context) (e broker.SubscriptionEvent, err error) {
	begun := time.Now()
	left := func(of time.Duration) time.Duration { return max(of-time.Since(begun), min(of, leastWait)) }
	if f.behind > 0 {
		if !f.rested(ctx) {
			return f.idle(), ctx.Err()
		}
		reserved, err := f.answers.least(ctx, memory.PeerOf(ctx, f.sub), f.record, left(idleEvery))
		if err != nil {
			return f.idle(), ctx.Err()
		}
		defer reserved.forwarding.Done()
		f.room = reserved.bytes
	}
	patience := left(f.patience)
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	e, err = f.sub.Next(waiting, leastAnswer)
	f.room = f.answers.keep(f.room, blockBytes(e.Blocks)) // however long the subscriber takes for it
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		switch {
		case f.sub.Rest() > 0 || f.sub.Idle().MillisBehind > 0: // a limit has kept it from reading
			f.behind = max(1, f.behind)
		case 2*patience >= f.patience: // a shorter wait may have ended before waiting records were read
			f.behind = 0
		}
		f.patience = idleEvery
		return f.idle(), nil
	}
	f.patience = idleEvery
	f.behind = e.MillisBehind
	return e, err
}

// rested waits until the subscriber may read, but not for ever.
func (f *feed) rested(ctx context.Context) bool {
	for left := idleEvery; ; { // a rest may be followed by another
		rest := f.sub.Rest()
		if rest == 0 {
			return true
		}
		if !retry.Sleep(ctx, min(rest, left)) || rest > left {
			return false
		}
		left -= rest
	}
}

func (f *feed) idle() broker.SubscriptionEvent {
	e := f.sub.Idle()
	e.MillisBehind = f.behind
	return e
}

// subscriptionEvent writes a SubscribeToShardEvent. That it has no ContinuationSequenceNumber is
// how clients know the end of a shard.
func subscriptionEvent(o shape.Out, e *broker.SubscriptionEvent) {
	recordList(o, e.Shard.NumberPrefix, e.Records())
	o.Int("MillisBehindLatest", e.MillisBehind)
	if e.Ended {
		childShards(o, e.Children)
		return
	}
	o.Text("ContinuationSequenceNumber", e.Shard.NumberPrefix+e.Continuation.String())
}
