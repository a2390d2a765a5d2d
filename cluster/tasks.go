package cluster

import "sync"

// taskSet counts goroutines. Unlike a sync.WaitGroup, it allows Go to race with Wait, because a call in
// flight does not know that the node is closing.
type taskSet struct {
	mu      sync.Mutex
	running int
	none    chan struct{} // closed when running is 0 again
}

// Go runs f in a goroutine.
func (t *taskSet) Go(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running++; t.running == 1 {
		t.none = make(chan struct{})
	}
	go func() {
		defer t.done()
		f()
	}()
}

func (t *taskSet) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running--; t.running == 0 {
		close(t.none)
	}
}

// Wait returns once the count has reached zero.
func (t *taskSet) Wait() {
	t.mu.Lock()
	none := t.none
	t.mu.Unlock()
	if none != nil {
		<-none
	}
}
