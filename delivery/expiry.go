package delivery

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/domain/supervise"
)

// renewSession records that the coordinator has received a heartbeat that was sent at the given time. Unless another
// follows, the workers stop by the time that the coordinator removes this node from the group. A node that is cut off
// would otherwise keep retrying a batch whose shard has moved, or whose delivery stream has been paused.
func (p *pipeline) renewSession(ctx context.Context, sent time.Time) {
	left := session - time.Since(sent)
	if p.expiry == nil {
		p.expiry = time.AfterFunc(left, supervise.Func(ctx, p.stopWriting))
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

// stopWriting cancels the workers and the retries of dead-lettered records without waiting for them. A later
// heartbeat returns the leases.
func (p *pipeline) stopWriting() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range p.workers {
		w.stop()
	}
	for _, cancel := range p.retries {
		cancel()
	}
}
