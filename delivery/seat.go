package delivery

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// seat is the place of a batch that is being sent in a lane, with its memory. One that takes
// long moves from the lane of the healthy to the other, so that those behind it go on.
type seat struct {
	memory *hold
	timer  *time.Timer

	mu   sync.Mutex
	lane *lane // nil when the batch has left
}

// sit waits for a place in the worker's lane.
func (w *worker) sit(ctx context.Context, memory *hold) (*seat, error) {
	s := &seat{memory: memory, lane: w.lane()}
	if err := s.lane.places.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer = time.AfterFunc(longest, supervise.Func(ctx, func() { s.move(&w.p.engine.failing) }))
	return s, nil
}

// move moves to another lane, now or as soon as there is room.
func (s *seat) move(to *lane) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.lane == nil || s.lane == to:
		return
	case !to.places.TryAcquire(1):
		s.timer.Reset(longest)
		return
	case !s.memory.move(to.memory):
		to.places.Release(1)
		s.timer.Reset(longest)
		return
	}
	s.lane.places.Release(1)
	s.lane = to
}

// leave gives the place to another. The memory is the batch's until it is released.
func (s *seat) leave() {
	s.timer.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lane.places.Release(1)
	s.lane = nil
}
