package kinesis

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// heard is what a subscriber is told, and when.
type heard struct {
	after time.Duration
	text  string
	err   error
}

// listen tells a subscriber everything that steps say, one after the other, and then nothing.
func listen(ctx context.Context, steps ...step) (all []heard) {
	begun := time.Now()
	told := 0
	f := &feed{pace: pace.New(time.Now(), 1), sub: &script{steps: steps}, answers: newAnswers(leastAnswer), told: func(*broker.SubscriptionEvent, error) { told++ }}
	for reply, err := range f.events(ctx) {
		h := heard{after: time.Since(begun), err: err}
		if err == nil {
			h.text = encoded(reply)
		}
		all = append(all, h)
	}
	if told != len(all) {
		all = append(all, heard{text: "events were not counted"})
	}
	if !f.answers.free.TryAcquire(leastAnswer) {
		all = append(all, heard{text: "memory was not given back"})
	}
	return append(all, heard{after: time.Since(begun), text: "end"})
}

func encoded(reply shape.Reply) string {
	e := json11.NewEncoder(nil, 1<<20)
	e.Encode(reply)
	whole, _ := e.Whole()
	return string(whole)
}

// step is what a subscription says after some time.
type step struct {
	after time.Duration
	event broker.SubscriptionEvent
	err   error
}

type script struct {
	steps []step
	next  time.Time
	free  time.Time // when the rate allows reading
}

func (s *script) Rest() time.Duration { return max(time.Until(s.free), 0) }

func (s *script) Next(ctx context.Context, _ int) (broker.SubscriptionEvent, error) {
	var due <-chan time.Time
	if len(s.steps) > 0 {
		if s.next.IsZero() {
			s.next = time.Now().Add(s.steps[0].after)
		}
		due = time.After(time.Until(s.next))
	}
	if due != nil && !time.Now().Before(s.next) {
		return s.take()
	}
	select {
	case <-due:
		return s.take()
	case <-ctx.Done():
		return broker.SubscriptionEvent{}, ctx.Err()
	}
}

func (s *script) take() (broker.SubscriptionEvent, error) {
	step := s.steps[0]
	s.steps, s.next = s.steps[1:], time.Time{}
	return step.event, step.err
}

func (s *script) Idle() broker.SubscriptionEvent {
	return broker.SubscriptionEvent{Shard: shards()[1], Continuation: shards()[1].Start}
}

const idle = `{"Records":[],"MillisBehindLatest":0,"ContinuationSequenceNumber":"49668667245751022951631356014863406417149918822048727058"}`

// TestIdleSubscriber checks that who has caught up is told so at once, and then every four seconds
// for five minutes.
func TestIdleSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := listen(t.Context())
		if last := all[len(all)-1]; last.after != subscriptionLife || last.text != "end" {
			t.Errorf("the subscription ended after %v", last.after)
		}
		for i, h := range all[:len(all)-1] {
			if h.after != firstWord+time.Duration(i)*idleEvery || h.text != idle {
				t.Fatalf("event %d after %v: %s %v", i, h.after, h.text, h.err)
			}
		}
		if n, want := len(all)-1, int(subscriptionLife/idleEvery); n != want {
			t.Errorf("%d events, want %d", n, want)
		}
	})
}

// TestSubscriberHearsTheEnd checks the last event of a shard, and that there is none after it.
func TestSubscriberHearsTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		merged := shards()[3]
		all := listen(t.Context(), step{after: time.Second, event: broker.SubscriptionEvent{
			Shard: shards()[1], Ended: true, MillisBehind: 0,
			Children: []broker.ChildShard{{ID: merged.ID, Parents: []uint32{1, 2}, Range: merged.Range}},
		}})
		const want = `{"Records":[],"MillisBehindLatest":0,"ChildShards":[{"ShardId":"shardId-000000000003",` +
			`"ParentShards":["shardId-000000000001","shardId-000000000002"],` +
			`"HashKeyRange":{"StartingHashKey":"0","EndingHashKey":"340282366920938463463374607431768211455"}}]}`
		if len(all) != 3 || all[1].text != want || all[2].after != time.Second {
			t.Errorf("%+v", all)
		}
	})
}

func TestSubscriberHearsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taken := stream.Errorf(stream.CodeInUse, "taken over")
		all := listen(t.Context(), step{after: 5 * time.Second, err: taken})
		if len(all) != 4 || !errors.Is(all[2].err, taken) || all[2].after != 5*time.Second {
			t.Errorf("%+v", all)
		}
	})
}

// TestSubscriberLeaves checks that nothing goes on when the caller has gone, and that this is no error.
func TestSubscriberLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		all := listen(ctx)
		if last := all[len(all)-1]; last.after != 10*time.Second || len(all) != 4 {
			t.Errorf("%+v", all)
		}
	})
}

func TestSubscriberHearsRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res, err := (&fake{t: t}).ReadUpTo(t.Context(), "somewhere", 10, stream.MaxReadBytes)
		if err != nil {
			t.Fatal(err)
		}
		all := listen(t.Context(), step{event: broker.SubscriptionEvent{
			Shard: res.Shard, Blocks: res.Blocks, MillisBehind: 25, Continuation: res.Shard.Start,
		}}, step{event: (&script{}).Idle()})
		if !strings.Contains(all[0].text, `"Data":"aGVsbG8="`) || !strings.Contains(all[0].text, `"MillisBehindLatest":25`) ||
			all[1].after != 0 || all[1].text != idle || all[2].after != idleEvery {
			t.Errorf("%+v", all[:3])
		}
	})
}

func TestSubscribersOfABusyNodeHearOnTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res, err := (&fake{t: t}).ReadUpTo(t.Context(), "somewhere", 10, stream.MaxReadBytes)
		if err != nil {
			t.Fatal(err)
		}
		const every, events = 100 * time.Microsecond, 800
		steps := slices.Repeat([]step{{after: every, event: broker.SubscriptionEvent{Shard: res.Shard, Blocks: res.Blocks}}}, events)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var waits []time.Duration
		all := listen(ctx, steps...)
		for i := 1; i < events; i++ {
			if all[i].after-all[i-1].after > every {
				waits = append(waits, all[i].after-every)
			}
		}
		// The first events fit the node's budget.
		if len(waits) == 0 || waits[0] < 600*every || slices.ContainsFunc(waits, func(at time.Duration) bool { return at%pace.Tick != 0 }) {
			t.Errorf("the subscriber waited until %v", waits)
		}
	})
}

// TestSubscriberHasToWait checks that who is behind hears so while its rate, or others who have the memory for
// answers, keep it from reading.
func TestSubscriberHasToWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAnswers(leastAnswer)
		taken, err := a.least(t.Context(), "", 0, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		f := &feed{pace: pace.New(time.Now(), 1), sub: &script{free: begun.Add(6 * time.Second)}, answers: a, told: func(*broker.SubscriptionEvent, error) {}}
		const behind = `"MillisBehindLatest":1`
		var told []time.Duration
		for reply, err := range f.events(t.Context()) {
			told = append(told, time.Since(begun))
			if got := strings.Contains(encoded(reply), behind); err != nil || got != (len(told) < 4) {
				t.Errorf("event %d: %s %v", len(told), encoded(reply), err)
			}
			switch len(told) {
			case 3:
				a.leave(taken.bytes)
			case 5:
				// Six seconds of rest, then no memory, then nothing to read: never five seconds of silence.
				want := []time.Duration{4 * time.Second, 8 * time.Second, 12 * time.Second, 12*time.Second + firstWord, 16*time.Second + firstWord}
				if !slices.Equal(told, want) {
					t.Errorf("told after %v, want %v", told, want)
				}
				return
			}
		}
	})
}

// TestSlowSubscriberHoldsItsEvent checks that who takes his time for an event has no more memory than that needs.
func TestSlowSubscriberHoldsItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res, err := (&fake{t: t}).ReadUpTo(t.Context(), "somewhere", 10, stream.MaxReadBytes)
		if err != nil {
			t.Fatal(err)
		}
		records := step{event: broker.SubscriptionEvent{Shard: res.Shard, Blocks: res.Blocks, MillisBehind: 25, Continuation: res.Shard.Start}}
		f := &feed{pace: pace.New(time.Now(), 1), sub: &script{steps: []step{records}}, answers: newAnswers(leastAnswer), told: func(*broker.SubscriptionEvent, error) {}}
		want := []int{blockBytes(res.Blocks), 0} // the second event says that there is nothing
		for range f.events(t.Context()) {
			free := int64(leastAnswer - want[0])
			if !f.answers.free.TryAcquire(free) {
				t.Errorf("an event of %d bytes holds more", want[0])
			} else {
				f.answers.free.Release(free)
			}
			if want = want[1:]; len(want) == 0 {
				return
			}
		}
	})
}

// An event for each read in which a filter selects nothing could take more bytes than the selected records.
func TestSubscriberHearsOfSkippedRecordsTwiceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps []step
		for i := range uint64(20) {
			steps = append(steps, step{after: 90 * time.Millisecond, event: broker.SubscriptionEvent{Shard: shards()[1], Filtered: true, Skipped: i, MillisBehind: 7}})
		}
		steps[19].event.MillisBehind = 0
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		var times []int64
		for _, h := range listen(ctx, steps...) {
			times = append(times, h.after.Milliseconds())
		}
		if want := []int64{90, 630, 1170, 1710, 1800, 2000}; !slices.Equal(times, want) { // the last two: caught up, and the end
			t.Errorf("events after %v ms, want %v", times, want)
		}
	})
}

// held is a subscription that a limit keeps from reading after its first event, for a second at a time.
type held struct{ script }

func (h *held) Rest() time.Duration { return time.Duration(1-len(h.steps)) * time.Second }

func TestCaughtUpSubscriberThatWaitsForALimitIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sub := &held{script{steps: []step{{event: (&script{}).Idle()}}}}
		f := &feed{pace: pace.New(time.Now(), 1), sub: sub, answers: newAnswers(leastAnswer), told: func(*broker.SubscriptionEvent, error) {}}
		events, last := 0, time.Now()
		for reply, err := range f.events(t.Context()) {
			if err != nil || (encoded(reply) == idle) != (events == 0) || time.Since(last) > 5*time.Second {
				t.Fatalf("event %d after %v: %s, %v", events, time.Since(last), encoded(reply), err)
			}
			events, last = events+1, time.Now()
		}
		if events < 60 {
			t.Errorf("%d events", events)
		}
	})
}
