package memory

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// forwardAll takes as many permissions of 1 MiB for a peer as need no wait.
func forwardAll(t *testing.T, s *Share, peer string) (all []Forwarding) {
	for !s.ForwardWaits(peer, mib) {
		f, err := s.Forward(t.Context(), peer, mib)
		if err != nil || !s.TryAcquire(mib) {
			t.Fatalf("read %d for %s got no memory: %v", len(all), peer, err)
		}
		all = append(all, f)
	}
	return all
}

func TestEachPeerGetsHalfOfWhatTheOthersLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShare(32 * mib)
		a, b, c := forwardAll(t, s, "a"), forwardAll(t, s, "b"), forwardAll(t, s, "c")
		if len(a) != 16 || len(b) != 8 || len(c) != 4 {
			t.Fatalf("the peers got %d, %d and %d MiB", len(a), len(b), len(c))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Forward(ctx, "b", mib); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("a read beyond the peer's part got %v", err)
		}
		go func() {
			synctest.Wait()
			for _, f := range append(a, c...) {
				f.Done()
			}
		}()
		last, err := s.Forward(t.Context(), "b", mib)
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if _, ok := s.TryForward("b", mib); ok {
			t.Error("a read that could settle for less was admitted right after others had to wait")
		}
		time.Sleep(crowdedFor)
		for _, f := range append(b, last) {
			f.Done()
		}
		if s.forwarded != 0 || len(s.peers) != 0 {
			t.Errorf("%d bytes of %d peers are left", s.forwarded, len(s.peers))
		}
	})
}

func TestForwardedReadsLeaveTheMinimum(t *testing.T) {
	p := NewPlan(Plenty, 0)
	s := p.Share(AWSReads)
	forwardAll(t, s, "hung")
	p.Share(AWSRequests).Add(p.Pool())
	if !s.TryAcquire(s.min) || s.TryAcquire(1) {
		t.Errorf("with an empty pool, local reads should get exactly %d bytes; the share holds %d of %d", s.min, s.Used(), s.Capacity())
	}
}

func TestStalledCallsLeaveRoomInAnEmptyPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlan(Plenty, 0)
		for use, held := range map[Use]int64{Puts: 30 * mib, Transactions: 100} {
			s := p.Share(use)
			s.Add(held)
			w, err := BeginWait(WithHold(t.Context(), s, held, nil), 1, "hung")
			if err != nil {
				t.Fatal(err)
			}
			defer w.End(nil)
		}
		p.Share(AWSRequests).Add(2 * p.Pool())
		time.Sleep(StallAfter + time.Millisecond)
		if !p.Share(Puts).TryAcquire(4*mib) || !p.Share(Transactions).Admit(4*mib) {
			t.Error("a call for a healthy leader got no memory")
		}
	})
}

func TestStalledCallsAreBoundedAndLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stalls := NewShare(30*mib), 0
		begin := func(node string) (*Wait, error) {
			return BeginWait(WithHold(t.Context(), s, mib, func() { stalls++ }), 1, node)
		}
		var waits []*Wait
		for s.TryAcquire(mib) {
			w, err := begin("hung")
			if err != nil {
				t.Fatalf("a call was rejected before its route had stalled: %v", err)
			}
			waits = append(waits, w)
		}
		time.Sleep(StallAfter - time.Millisecond)
		waits[0].End(stream.Errorf(stream.CodeThroughputExceeded, "an answer"))
		answered := time.Now()
		if err := s.Acquire(t.Context(), 10*mib); err != nil || time.Since(answered) != StallAfter || stalls != 29 {
			t.Fatalf("got memory %v after the last answer, with %d stalled calls: %v", time.Since(answered), stalls, err)
		}
		if s.TryAcquire(1) || s.Overdraw(1) {
			t.Error("the share exceeds its maximum by more than a third")
		}
		waits[1].End(context.Canceled)
		if _, err := begin("hung"); stream.CodeOf(err) != stream.CodeOverloaded {
			t.Errorf("another call for the stalled route got %v", err)
		}
		successor, err := begin("new leader")
		if err != nil {
			t.Errorf("a call for the group's next leader got %v", err)
		}
		waits[2].End(nil)
		recovered, err := begin("hung")
		if err != nil {
			t.Errorf("a call after an answer got %v", err)
		}
		for _, w := range append(waits[3:], successor, recovered) {
			w.End(nil)
		}
		time.Sleep(3 * StallAfter)
		if s.Capacity() != 30*mib || len(s.routes) != 0 {
			t.Errorf("in the end the capacity is %d, and %d routes are left", s.Capacity(), len(s.routes))
		}
	})
}
