package cluster

import "sync"

// tasks counts goroutines. Unlike a sync.WaitGroup, which would panic, it may get one more
// while it is waited for: a call that is under way does not know that the broker is being closed.
type tasks struct {
	mu      sync.Mutex
	running int
	none    chan struct{} // closed when running is 0 again
}

// Go runs f beside the caller.
func (t *tasks) Go(f func()) {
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

func (t *tasks) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running--; t.running == 0 {
		close(t.none)
	}
}

// Wait returns when for a moment none has run.
func (t *tasks) Wait() {
	t.mu.Lock()
	none := t.none
	t.mu.Unlock()
	if none != nil {
		<-none
	}
}
