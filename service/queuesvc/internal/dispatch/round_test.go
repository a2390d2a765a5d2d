package dispatch

import (
	"testing"
	"testing/synctest"
	"time"
)

// stepper is a dispatcher without a goroutine or a timer, so the test decides what each round sees.
type stepper struct {
	*dispatcher
	f *fixture
}

func (f *fixture) stepper() stepper {
	d := newDispatcher(f.m, f.q.ID, f.q.Name)
	d.ctx = f.t.Context()
	f.Must(d.load())
	f.t.Cleanup(func() { d.stop(errIdle) })
	return stepper{d, f}
}

func (s stepper) send(r request) *call {
	c := &call{request: r, done: make(chan struct{})}
	s.f.Must(s.submit(c))
	return c
}

func (s stepper) sendReceive(dead bool, limit int) *call {
	r := newRequest(opReceive, s.f.q, dead, nil)
	r.limit, r.maxBytes, r.timeouts = limit, MaxBatchBytes, []time.Duration{timeout}
	return s.send(r)
}

// runRounds runs rounds until nothing wakes the dispatcher.
func (s stepper) runRounds() {
	for synctest.Wait(); len(s.wakeup) > 0; synctest.Wait() {
		<-s.wakeup
		s.f.Must(s.round())
	}
}

func TestUndeliveredRecordIsNotDeadLettered(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		f.define(Queue{ID: 1, MaxReceives: 1})
		data, s := f.put(1), f.stepper()
		abandoned := s.sendReceive(false, 1)
		s.runRounds()
		f.wantData(abandoned.records, data...)
		f.skip(2 * timeout) // the commit outlasted both the caller and the visibility timeout
		s.takeBack(abandoned)
		next := s.sendReceive(false, 1)
		s.runRounds()
		f.wantData(next.records, data...)
	})
}

func TestWaitingReceivesGetParkedRecordsAtOnce(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		const n = 300
		f.m.cfg.ParkAbove = 4
		f.deadLetter(n)
		s := f.stepper()
		receiveAll := func() {
			t.Helper()
			for range n {
				s.sendReceive(true, 1)
			}
			if s.runRounds(); s.stats().DeadInFlight != n {
				t.Fatalf("%d of %d waiting receives got a dead letter", s.stats().DeadInFlight, n)
			}
		}
		s.wake()
		s.runRounds()
		receiveAll()
		f.skip(2 * timeout)
		s.wake()
		s.runRounds() // parks the records again
		receiveAll()  // their payloads are in memory now, so no read causes a round
	})
}

func TestAbandonedCallsDoNotAccumulate(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		s := f.stepper()
		waiting := s.send(request{op: opAcknowledge})
		for range maxCalls {
			s.send(request{op: opAcknowledge}).claimed.Store(true)
		}
		if s.admit(); len(s.settles) > maxCalls || s.settles[0] != waiting {
			t.Errorf("%d calls are queued, want at most %d including the one whose caller waits", len(s.settles), maxCalls)
		}
	})
}
