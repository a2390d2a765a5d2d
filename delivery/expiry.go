package delivery

import "time"

// renewSession records that the coordinator has received a heartbeat that was sent at the given time. Unless another
// follows, the workers stop by the time that the coordinator removes this node from the group. A node that is cut off
// would otherwise keep retrying a batch whose shard has moved, or whose delivery stream has been paused.
func (p *pipeline) renewSession(sent time.Time) {
	left := session - time.Since(sent)
	if p.expiry == nil {
		p.expiry = time.AfterFunc(left, p.stopWorkers)
		return
	}
	p.expiry.Reset(left)
}

// endSession releases the timer of renewSession.
func (p *pipeline) endSession() {
	if p.expiry != nil {
		p.expiry.Stop()
	}
}

// stopWorkers cancels all workers without waiting for them. A later heartbeat returns their leases.
func (p *pipeline) stopWorkers() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range p.workers {
		w.stop()
	}
}
