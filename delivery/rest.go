package delivery

import (
	"context"
	"errors"
	"time"
)

// errIdle ends a pass that has had nothing to do for a while.
var errIdle = errors.New("the shard is idle")

// linger is how long a pass waits for records when it has none, before it gives up its reader.
const linger = 5 * time.Second

// rest has the worker go on when its shard is worth reading, or end when ctx does. Until then it
// has no reader and no goroutine.
func (w *worker) rest(ctx context.Context) {
	w.p.engine.cfg.Source.Watch(ctx, w.p.stream.Load().From, w.lease.Shard, w.from.Position(), func() {
		w.step(ctx, func() bool {
			idle := ctx.Err() == nil && w.work(ctx)
			if idle {
				w.rest(ctx)
			}
			return idle
		})
	})
}

// lingers is how long the next pass waits for records. It grows with each that got none: a
// reader that is slower than that would be begun and given up for ever.
func (w *worker) lingers() time.Duration { return linger << min(w.inVain, 10) }

// idle rings when the pass has had nothing to do for long. It is nil while it has.
func (p *pass) idle() <-chan time.Time {
	if p.sending != nil || len(p.next.records) > 0 || len(p.waiting) > 0 {
		return nil
	}
	return time.After(p.w.lingers())
}
