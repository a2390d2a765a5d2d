package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// ErrCleanup marks an error after which something that the run created may still exist. Callers
// must show it even if the run was interrupted.
var ErrCleanup = errors.New("the cleanup is incomplete")

// cleanUp bounds what is done when all is over, or was interrupted.
const cleanUp = 30 * time.Second

// onStream does something on the stream that was named, or on one of its own that is deleted afterwards: but not
// if a promise was broken, for then people want to see it.
func (r *Run) onStream(ctx context.Context, do func(context.Context) error) (err error) {
	if r.cfg.Stream != "" {
		if _, err := r.cfg.Service.Shards(ctx, r.cfg.Stream); err != nil {
			return err
		}
		return do(ctx)
	}
	r.stream = r.cfg.NamePrefix + fmt.Sprintf("bench-%s-%08x", r.load, rand.Uint32())
	r.say("creating %s", r.stream)
	creating, cancel := withGrace(ctx)
	defer cancel()
	switch err = r.cfg.Service.Create(creating, r.stream, r.cfg.Shards); {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: stream %s may have been created: %w", ErrCleanup, r.stream, err)
	case err != nil:
		return fmt.Errorf("create %s: %w", r.stream, err)
	case ctx.Err() == nil:
		err = do(ctx)
	}
	if errors.Is(err, ErrBroken) {
		return fmt.Errorf("%w; stream %s was kept for inspection", err, r.stream)
	}
	r.say("deleting %s", r.stream)
	undo(ctx, &err, "delete "+r.stream, func(ctx context.Context) error { return r.cfg.Service.Delete(ctx, r.stream) })
	return err
}

// withGrace returns a context that ends some time after ctx. A creation has to finish in spite of an
// interruption, because nothing can be deleted while it is being created.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		select {
		case <-time.After(cleanUp):
			cancel()
		case <-graceful.Done():
		}
	})
	return graceful, func() { stop(); cancel() }
}

// undo runs a step of the cleanup, even if the run was interrupted, and adds its failure to *err.
func undo(ctx context.Context, err *error, what string, step func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUp)
	defer cancel()
	if failure := step(ctx); failure != nil {
		*err = errors.Join(*err, fmt.Errorf("%w: %s: %w", ErrCleanup, what, failure))
	}
}
