package kinesis

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

// tailOrReplay knows the iterators "tail" and "replay".
type tailOrReplay struct{ Broker }

var (
	_ tailFinder = (*broker.Broker)(nil)
	_ peerFinder = (*broker.Broker)(nil)
)

func (tailOrReplay) LeastRead(string) int { return leastAnswer }

func (tailOrReplay) NearTail(_ context.Context, token string) bool { return token == "tail" }

func TestTailReadsPassReplays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := service{broker: tailOrReplay{}, answers: newAnswers(leastAnswer), tailAnswers: newAnswers(stream.MaxReadBytes)}
		for _, want := range []error{nil, errBusy} {
			if _, err := s.reserveAnswer(t.Context(), "replay"); !errors.Is(err, want) {
				t.Fatalf("a replay got %v, want %v", err, want)
			}
		}
		if r, err := s.reserveAnswer(t.Context(), "tail"); r.pool != s.tailAnswers || r.bytes != leastAnswer || err != nil {
			t.Errorf("a reader at the tail got %d bytes, %v", r.bytes, err)
		}
	})
}

func TestAnswersShareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if n, err := room(t, newAnswers(3*leastAnswer), 2*leastAnswer); n != 2*leastAnswer || err != nil {
			t.Errorf("room for %d bytes, %v, one record may take %d", n, err, 2*leastAnswer)
		}
		a := newAnswers(stream.MaxReadBytes + leastAnswer)
		for _, want := range []int{stream.MaxReadBytes, leastAnswer} {
			n, err := room(t, a, 0)
			if n != want || err != nil {
				t.Fatalf("room for %d bytes, %v, want %d", n, err, want)
			}
			if left := a.keep(n, n+1); left != n {
				t.Errorf("of %d bytes %d are left for a larger answer", n, left)
			}
		}
		begun := time.Now()
		if _, err := room(t, a, 0); !errors.Is(err, errBusy) || time.Since(begun) != answerPatience {
			t.Fatalf("after %v: %v", time.Since(begun), err)
		}
		got := make(chan int)
		go func() {
			n, err := room(t, a, 0)
			if err != nil {
				t.Error(err)
			}
			got <- n
		}()
		synctest.Wait()
		if left := a.keep(stream.MaxReadBytes, 100); left != 100 {
			t.Errorf("%d bytes are left", left)
		}
		if n := <-got; n != leastAnswer {
			t.Errorf("who has waited got %d bytes", n)
		}
		a.leave(leastAnswer)
		a.leave(leastAnswer)
		a.leave(100)
		if n, err := room(t, a, 0); n != stream.MaxReadBytes || err != nil {
			t.Errorf("in the end there is room for %d bytes, %v", n, err)
		}
	})
}

// largestRecord is a broker whose records may have so many bytes.
type largestRecord struct {
	Broker
	bytes int
}

func (b largestRecord) LeastRead(string) int { return b.bytes }

func room(t *testing.T, a *answers, record int) (bytes int, err error) {
	r, err := service{broker: largestRecord{bytes: record}, answers: a}.reserveAnswer(t.Context(), "")
	return r.bytes, err
}

// behindPeer is a subscription whose reads go to a peer, and take until ctx ends if that is "hung".
type behindPeer struct {
	script
	ctx  context.Context
	peer string
}

func (s *behindPeer) ReadPeer(context.Context) string { return s.peer }

func (s *behindPeer) Next(context.Context, int) (broker.SubscriptionEvent, error) {
	if s.peer == "hung" {
		<-s.ctx.Done()
	}
	return broker.SubscriptionEvent{}, s.ctx.Err()
}

func TestSubscribersOfAHungNodeLeaveMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAnswers(8 * leastAnswer)
		next := func(peer string) {
			f := &feed{sub: &behindPeer{ctx: t.Context(), peer: peer}, answers: a, behind: 1}
			if _, err := f.next(t.Context()); err != nil && peer != "hung" {
				t.Error(err)
			}
		}
		for range 20 {
			go next("hung")
		}
		synctest.Wait()
		begun := time.Now()
		next("healthy")
		if next(""); time.Since(begun) > 0 {
			t.Errorf("the subscribers of other nodes waited %v", time.Since(begun))
		}
	})
}

func newAnswers(bytes int64) *answers { return &answers{memory.NewShare(bytes)} }
