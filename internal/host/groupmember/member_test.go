package groupmember

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type worker struct{ ended bool }

func (w *worker) Ended() bool { return w.ended }

func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seconds []int
		began, left := time.Now(), make(chan struct{})
		m := &Member[int, *worker]{Retry: func(_ context.Context, failures int, _ error) time.Duration {
			return time.Duration(failures) * time.Second
		}}
		m.Beat = func(context.Context) (time.Duration, error) {
			switch seconds = append(seconds, int(time.Since(began).Seconds())); len(seconds) {
			case 2, 3, 5:
				return 0, errors.New("no leader")
			case 6:
				m.Hurry() // during a heartbeat
			}
			return 10 * time.Second, nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		m.Hurry()
		m.Run(ctx, func() { close(left) })
		time.Sleep(27 * time.Second)
		m.Hurry()
		synctest.Wait()
		cancel()
		<-left
		if want := []int{0, 10, 11, 13, 23, 24, 24, 27}; !slices.Equal(seconds, want) {
			t.Errorf("heartbeats at %v s, want %v", seconds, want)
		}
	})
}

func TestSessionCountsFromTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var expired atomic.Int32
		m := &Member[int, *worker]{Session: 10 * time.Second, Expire: func() { expired.Add(1) }}
		after := func(d time.Duration, want int32) {
			t.Helper()
			time.Sleep(d)
			if synctest.Wait(); expired.Load() != want {
				t.Fatalf("expired %d times, want %d", expired.Load(), want)
			}
		}
		m.Renew(t.Context(), time.Now())
		after(9*time.Second, 0)
		m.Renew(t.Context(), time.Now().Add(-4*time.Second))
		after(6*time.Second-1, 0)
		after(1, 1)
		m.Start("a", 1, func() *worker { t.Error("a worker started after the session"); return nil })
		m.Renew(t.Context(), time.Now())
		m.EndSession()
		after(time.Minute, 1)
	})
}

func TestOneWorkerForEachShard(t *testing.T) {
	m := &Member[int, *worker]{Session: time.Hour}
	m.Renew(t.Context(), time.Now())
	defer m.EndSession()
	start := func(shard string, epoch int) (w *worker) {
		m.Start(shard, epoch, func() *worker { w = &worker{}; return w })
		return w
	}
	a, b, c := start("a", 1), start("b", 2), start("c", 3)
	if got := m.Revoked(map[string]int{"a": 1, "b": 4}); !maps.Equal(got, map[string]*worker{"b": b, "c": c}) {
		t.Errorf("revoked: %v", got)
	}
	// The lease of a worker that has just ended has an old checkpoint, so it must be given back first.
	if a.ended = true; start("a", 1) != nil || start("b", 4) != nil {
		t.Error("a shard has two workers")
	}
	if held := slices.Sorted(slices.Values(m.Held())); !slices.Equal(held, []int{2, 3}) {
		t.Errorf("held: %v", held)
	}
	if m.Forget("b"); start("a", 5) == nil || start("b", 4) == nil || len(m.Workers()) != 3 {
		t.Errorf("workers: %v", m.Workers())
	}
}
