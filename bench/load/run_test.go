package load

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// target takes its time for each put.
type target func(n int) time.Duration

type slow struct {
	takes target
	mu    sync.Mutex
	n     int
}

func (s *slow) Put(ctx context.Context, b *Batch) ([]client.PutResult, error) {
	s.mu.Lock()
	s.n++
	n := s.n
	s.mu.Unlock()
	select {
	case <-time.After(s.takes(n - 1)):
		return make([]client.PutResult, len(b.Records)), nil
	case <-ctx.Done():
		return nil, stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "too late")
	}
}

// ledger notes what it is told.
type ledger struct {
	mu        sync.Mutex
	latencies []time.Duration
	missed    []time.Duration
	errs      []error

	missedCalls int64
	missedTime  time.Duration // of all
}

func (l *ledger) Ended(c *Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latencies = append(l.latencies, c.Latency)
	if c.Err != nil {
		l.errs = append(l.errs, c.Err)
	}
}

func (l *ledger) Missed(_ time.Time, waited time.Duration, calls, _ int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.missedCalls += calls
	l.missedTime += waited * time.Duration(calls)
	l.missed = append(l.missed, waited)
}

func run1(t *testing.T, ctx context.Context, takes target, cfg Config) *ledger {
	t.Helper()
	l := &ledger{}
	cfg.Putter, cfg.Recorder, cfg.Batch = &slow{takes: takes}, l, 1
	cfg.Source = Prepare(cfg.Callers, 1, uniform(10), Fixed(10), false, 1)
	if err := Run(ctx, cfg); err != nil {
		t.Fatal(err)
	}
	return l
}

const ms = time.Millisecond

// One put stalls for 50 ms while others become due every 10 ms: each of them has waited for it, although none was
// begun meanwhile.
func TestLatencyCountsFromWhenItWasDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := run1(t, t.Context(), func(n int) time.Duration {
			if n == 0 {
				return 50 * ms
			}
			return ms
		}, Config{Callers: 1, Pace: Pace{Rate: 100}, Duration: 100 * ms})
		want := []time.Duration{50 * ms, 41 * ms, 32 * ms, 23 * ms, 14 * ms, 5 * ms, ms, ms, ms, ms}
		if len(l.latencies) != len(want) || len(l.missed) != 0 {
			t.Fatalf("%v, %d missed; want %v", l.latencies, len(l.missed), want)
		}
		for i := range want {
			if l.latencies[i] != want[i] {
				t.Errorf("put %d took %v, want %v", i, l.latencies[i], want[i])
			}
		}
	})
}

// preparing takes its time for each batch.
type preparing []time.Duration

func (p *preparing) Prepare(*Batch) {
	time.Sleep((*p)[0])
	*p = (*p)[1:]
}

// To prepare a batch is no part of its latency, unless that goes on when it is due.
func TestBatchesArePreparedAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := run1(t, t.Context(), func(int) time.Duration { return ms }, Config{
			Preparer: &preparing{0, 3 * ms, preparedAhead + 2*ms, 3 * ms}, Callers: 1, Pace: Pace{Rate: 50}, Duration: 80 * ms,
		})
		if want := []time.Duration{ms, ms, 3 * ms, ms}; !slices.Equal(l.latencies, want) || len(l.missed) != 0 {
			t.Errorf("%v, %d missed; want %v", l.latencies, len(l.missed), want)
		}
	})
}

// What was due and never begun has waited until the end.
func TestWhatIsNeverBegunIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := run1(t, t.Context(), func(int) time.Duration { return time.Hour },
			Config{Callers: 1, Pace: Pace{Rate: 100}, Duration: 50 * ms, Timeout: time.Second})
		if len(l.latencies) != 1 || l.latencies[0] != time.Second || len(l.errs) != 1 {
			t.Errorf("%v, %v: want one put that was given up after its time", l.latencies, l.errs)
		}
		if len(l.missed) != 4 || l.missed[0] != 40*ms || l.missed[3] != 10*ms {
			t.Errorf("missed after %v", l.missed)
		}
	})
}

// However many calls were missed, they are told in a few groups, and none is left out.
func TestManyMissedCallsAreToldTogether(t *testing.T) {
	for _, c := range []struct {
		ramp, mean time.Duration
		calls      int64
	}{{0, time.Second / 2, 1e6}, {time.Second, time.Second / 3, 5e5}} {
		synctest.Test(t, func(t *testing.T) {
			l := run1(t, t.Context(), func(int) time.Duration { return time.Minute },
				Config{Callers: 3, Pace: Pace{Rate: 1e6, Ramp: c.ramp}, Duration: time.Second})
			if got := l.missedCalls + int64(len(l.latencies)); got != c.calls || len(l.missed) > 20_000 {
				t.Errorf("%d calls of %d, told %d times", got, c.calls, len(l.missed))
			}
			if mean := l.missedTime / time.Duration(l.missedCalls); (mean - c.mean).Abs() > c.mean/500 {
				t.Errorf("they waited %v on average, not %v", mean, c.mean)
			}
		})
	}
}

// lateTimers is a context that delays every wait but the first by a second, like an overloaded machine.
type lateTimers struct {
	context.Context
	calls atomic.Int64
}

func (c *lateTimers) Done() <-chan struct{} {
	if c.calls.Add(1) > 1 {
		time.Sleep(time.Second)
	}
	return nil
}

type instantSender struct{}

func (instantSender) Send(_ context.Context, b *Batch, done func([]client.PutResult, error)) {
	done(make([]client.PutResult, len(b.Records)), nil)
}

// The target is not to blame for a timer that rings after the end, so no record counts as unsent.
func TestLateTimerLeavesNothingUnsent(t *testing.T) {
	for _, cfg := range []Config{{Putter: &slow{takes: func(int) time.Duration { return ms }}}, {Sender: instantSender{}}} {
		synctest.Test(t, func(t *testing.T) {
			l := &ledger{}
			cfg.Callers, cfg.Batch, cfg.Pace, cfg.Duration = 10, 1, Pace{Rate: 100}, 100*ms
			cfg.Source, cfg.Recorder = Prepare(cfg.Callers, 1, uniform(10), Fixed(10), false, 1), l
			if err := Run(&lateTimers{Context: context.Background()}, cfg); err != nil || len(l.latencies) != 10 || l.missedCalls != 0 {
				t.Errorf("%d sent and %d missed, %v", len(l.latencies), l.missedCalls, err)
			}
		})
	}
}

// Without a rate there is always one put under way for each caller, and each counts for itself.
func TestClosedLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := run1(t, t.Context(), func(int) time.Duration { return 10 * ms }, Config{Callers: 3, Duration: 100 * ms})
		if len(l.latencies) != 30 {
			t.Errorf("%d puts", len(l.latencies))
		}
		for _, d := range l.latencies {
			if d != 10*ms {
				t.Errorf("a put took %v", d)
			}
		}
	})
}

// An interrupt ends the load; what is under way is awaited.
func TestInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 25*ms)
		defer cancel()
		l := run1(t, ctx, func(int) time.Duration { return 100 * ms }, Config{Callers: 2, Pace: Pace{Rate: 100}})
		if len(l.latencies) != 2 || l.latencies[1] != 100*ms || len(l.errs) != 0 {
			t.Errorf("%v, %v", l.latencies, l.errs)
		}
		if len(l.missed) != 1 || l.missed[0] != 5*ms {
			t.Errorf("missed %v", l.missed)
		}
	})
}

func TestRamp(t *testing.T) {
	p := Pace{Rate: 100, Ramp: 10 * time.Second}
	for records, want := range map[float64]time.Duration{0: 0, 125: 5 * time.Second, 500: 10 * time.Second, 600: 11 * time.Second} {
		if got := p.due(records); (got - want).Abs() > time.Microsecond {
			t.Errorf("record %v is due after %v, want %v", records, got, want)
		}
	}
}

func TestNonsense(t *testing.T) {
	if err := Run(t.Context(), Config{}); err == nil {
		t.Error("a load of nothing was accepted")
	}
}

// shard is pages that fail now and then.
type shard struct {
	iterators []From
	answers   []answer
}

type answer struct {
	records []client.StoredRecord
	next    string
	err     error
}

func (s *shard) Iterator(_ context.Context, _ string, from From) (string, error) {
	s.iterators = append(s.iterators, from)
	return "first", nil
}

func (s *shard) Page(context.Context, string) (*Chunk, string, error) {
	a := s.answers[0]
	s.answers = s.answers[1:]
	if a.err != nil {
		return nil, "", a.err
	}
	return &Chunk{Records: func(yield func(client.StoredRecord) bool) {
		for _, r := range a.records {
			if !yield(r) {
				return
			}
		}
	}}, a.next, nil
}

// A poller bears what passes, and goes on behind the last record when its iterator has expired.
func TestPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		record := client.StoredRecord{Sequence: stream.Sequence{CreatedSec: 1, Position: 7}}
		s := &shard{answers: []answer{
			{err: stream.Errorf(stream.CodeThroughputExceeded, "slowly")},
			{records: []client.StoredRecord{record}, next: "a"},
			{err: stream.Errorf(stream.CodeExpiredIterator, "too old")},
			{},
		}}
		seen := 0
		take := func(c *Chunk) error {
			for range c.Records {
				seen++
			}
			return nil
		}
		if err := Poll(s, time.Second).Read(t.Context(), "shard", From{}, take); err != nil || seen != 1 {
			t.Errorf("%v after %d records", err, seen)
		}
		if len(s.iterators) != 2 || s.iterators[1].After == nil || *s.iterators[1].After != record.Sequence {
			t.Errorf("iterators were made for %+v", s.iterators)
		}
		gone := stream.Errorf(stream.CodeNotFound, "no such stream")
		s.answers = []answer{{err: gone}}
		if err := Poll(s, 0).Read(t.Context(), "shard", From{}, take); !errors.Is(err, gone) {
			t.Errorf("a stream that is gone: %v", err)
		}
	})
}

// late is a producer whose answers come after a while, and which takes some time to take what comes.
type late struct {
	takes, answers target
	mu             sync.Mutex
	n, open, most  int
}

func (s *late) Send(_ context.Context, b *Batch, done func([]client.PutResult, error)) {
	s.mu.Lock()
	n := s.n
	s.n++
	s.open++
	s.most = max(s.most, s.open)
	s.mu.Unlock()
	time.Sleep(s.takes(n))
	time.AfterFunc(s.answers(n), func() {
		s.mu.Lock()
		s.open--
		s.mu.Unlock()
		done(make([]client.PutResult, len(b.Records)), nil)
	})
}

func send(t *testing.T, s *late, cfg Config) *ledger {
	t.Helper()
	l := &ledger{}
	cfg.Sender, cfg.Recorder, cfg.Batch = s, l, 1
	cfg.Source = Prepare(cfg.Callers, 1, uniform(10), Fixed(10), false, 1)
	if err := Run(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	return l
}

func always(d time.Duration) target { return func(int) time.Duration { return d } }

// Nobody waits for answers, and each record's latency is until it has its own; when a producer takes nothing for
// 50 ms, what became due meanwhile has waited.
func TestSendersAnswerLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := send(t, &late{takes: always(0), answers: always(30 * ms)}, Config{Callers: 10, Pace: Pace{Rate: 100}, Duration: 100 * ms})
		if len(l.latencies) != 10 || l.missedCalls != 0 {
			t.Fatalf("%d calls, %d missed", len(l.latencies), l.missedCalls)
		}
		for _, d := range l.latencies {
			if d != 30*ms {
				t.Errorf("a record took %v", d)
			}
		}
		stalls := func(n int) time.Duration {
			if n == 0 {
				return 50 * ms
			}
			return 0
		}
		l = send(t, &late{takes: stalls, answers: always(0)}, Config{Callers: 10, Pace: Pace{Rate: 100}, Duration: 100 * ms})
		var waited time.Duration
		for _, d := range l.latencies {
			waited += d
		}
		if len(l.latencies) != 10 || waited != (50+40+30+20+10)*ms {
			t.Errorf("%v have waited %v", l.latencies, waited)
		}
	})
}

// No more are under way than there are callers, with a rate and without; what was due and had no place is missed.
func TestSendersHaveBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &late{takes: always(0), answers: always(10 * ms)}
		l := send(t, s, Config{Callers: 3, Duration: 100 * ms})
		if s.most != 3 || len(l.latencies) != 30 {
			t.Errorf("%d at once, %d in all", s.most, len(l.latencies))
		}
		s = &late{takes: always(0), answers: always(60 * ms)}
		l = send(t, s, Config{Callers: 3, Pace: Pace{Rate: 100}, Duration: 100 * ms})
		if s.most != 3 || int64(len(l.latencies))+l.missedCalls != 10 || l.missedCalls == 0 {
			t.Errorf("%d at once, %d answered, %d missed", s.most, len(l.latencies), l.missedCalls)
		}
	})
}

// cancelling ends the load from within its first put.
type cancelling struct {
	ledger
	cancel context.CancelFunc
}

func (c *cancelling) Ended(call *Call) {
	c.ledger.Ended(call)
	c.cancel()
}

// This test uses the real clock, which advances between two readings.
func TestNoPutBeginsAfterCancellation(t *testing.T) {
	for range 20 {
		ctx, cancel := context.WithCancel(t.Context())
		c := &cancelling{cancel: cancel}
		err := Run(ctx, Config{
			Putter: &slow{takes: func(int) time.Duration { return 0 }}, Source: Prepare(1, 1, uniform(10), Fixed(10), false, 1),
			Recorder: c, Callers: 1, Batch: 1,
		})
		if err != nil || len(c.latencies) != 1 {
			t.Fatalf("%d puts, want 1: %v", len(c.latencies), err)
		}
	}
}
