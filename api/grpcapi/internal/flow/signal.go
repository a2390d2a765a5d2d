package flow

import (
	"context"
	"sync"
)

// Signal calls functions when a channel is closed. It uses one goroutine for all of them, and none
// while there are none. The zero value is ready to use, and is safe for concurrent use.
type Signal struct {
	mu     sync.Mutex
	users  int
	closed context.Context
	end    context.CancelFunc
}

// AfterClose calls f once c is closed, unless stop was called before. All calls must pass the same
// channel, and call stop exactly once.
func (s *Signal) AfterClose(c <-chan struct{}, f func()) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users++; s.users == 1 {
		closed, end := context.WithCancel(context.Background())
		s.closed, s.end = closed, end
		go func() {
			select {
			case <-c:
				end()
			case <-closed.Done():
			}
		}()
	}
	forget := context.AfterFunc(s.closed, f)
	return func() {
		forget()
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.users--; s.users == 0 {
			s.end()
		}
	}
}
