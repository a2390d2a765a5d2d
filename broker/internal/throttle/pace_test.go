package throttle

import (
	"testing"
	"time"
)

const mib = 1 << 20

// pacedShard is a shard with a clock that moves only when the test says so.
type pacedShard struct {
	shardState
	now time.Time
}

func (s *pacedShard) subscribe(consumer string) *Pace {
	return &Pace{now: func() time.Time { return s.now }, shard: &s.shardState, consumer: Consumer{Name: consumer}}
}

func wantWait(t *testing.T, who string, p *Pace, want time.Duration) {
	t.Helper()
	if got := p.Wait(); got != want {
		t.Errorf("%s waits %v, want %v", who, got, want)
	}
}

func TestOneAnonymousSuccessorInheritsADebt(t *testing.T) {
	s := &pacedShard{now: time.Unix(1e9, 0)}
	first := s.subscribe("")
	first.Charge(4 * mib)
	wantWait(t, "a concurrent subscription", s.subscribe(""), 0)
	second := s.subscribe("") // before the node has noticed that the first has ended
	first.Close()
	first.Close()
	wantWait(t, "a registered consumer", s.subscribe("c"), 0)
	wantWait(t, "the successor", second, time.Second)
	wantWait(t, "a further subscription", s.subscribe(""), 0)
}

func TestConsumerSharesItsAllowanceWithTheSubscriptionItReplaces(t *testing.T) {
	s := &pacedShard{now: time.Unix(1e9, 0)}
	old, next := s.subscribe("c"), s.subscribe("c")
	wantWait(t, "the new subscription", next, 0)
	old.Charge(3 * mib)
	wantWait(t, "a read that was already allowed", next, 0) // its caller would take a wait for the end of the shard
	next.Charge(mib)
	wantWait(t, "the next read", next, time.Second)
	wantWait(t, "another consumer", s.subscribe("d"), 0)
}

func TestRefundSavesUpNoMoreThanTheBurst(t *testing.T) {
	s := &pacedShard{now: time.Unix(1e9, 0)}
	p := s.subscribe("")
	p.Charge(10 * mib)
	s.now = s.now.Add(time.Minute)
	p.Charge(-10 * mib)
	p.Charge(10 * mib)
	wantWait(t, "the next read", p, 4*time.Second)
	wantWait(t, "the same read", p, 4*time.Second)
	if reads, delay := s.readThrottles.Load(), time.Duration(s.readDelay.Load()); reads != 1 || delay != 4*time.Second {
		t.Errorf("%d reads were delayed by %v", reads, delay)
	}
}

func TestFullAllowancesAreForgotten(t *testing.T) {
	s := &pacedShard{now: time.Unix(1e9, 0)}
	all := []*Pace{s.subscribe(""), s.subscribe(""), s.subscribe("c")}
	for _, p := range all {
		p.Charge(mib)
	}
	for _, p := range all {
		p.Close()
	}
	s.now = s.now.Add(time.Second)
	last := s.subscribe("d")
	last.Wait()
	if last.Close(); len(s.allowances.parked) != 0 || len(s.allowances.registered) != 1 {
		t.Errorf("the shard keeps %+v", s.allowances)
	}
}
