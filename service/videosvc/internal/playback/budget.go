package playback

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
)

const memoryWait = 10 * time.Second

var (
	errMemory     = failure(codeLimit, "The node has too little memory free for playback. Try again, ask for less, or %s.", memory.Remedy)
	errOverBudget = errors.New("the request needs more memory than it has reserved")
)

// budget is the memory of one request.
type budget struct {
	share      *memory.Share
	held, used int64
}

// withBudget waits for the memory that a request is expected to need, and holds it while serve runs. If more
// is needed and not free, serve starts again with twice as much, because waiting while holding some could
// deadlock. So serve must charge everything before it responds.
func withBudget(ctx context.Context, share *memory.Share, expected int64, serve func(*budget) error) error {
	for {
		b := &budget{share: share, held: expected}
		if err := b.run(ctx, serve); !errors.Is(err, errOverBudget) {
			return err
		}
		if b.used > share.Max() {
			return errMemory
		}
		expected = min(2*b.used, share.Max())
	}
}

func (b *budget) run(ctx context.Context, serve func(*budget) error) error {
	ctx, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	if b.share.Acquire(ctx, b.held) != nil {
		return errMemory
	}
	defer func() { b.share.Release(b.held) }()
	return serve(b)
}

// use charges memory before it is allocated.
func (b *budget) use(bytes int64) error {
	if b.used += bytes; b.used > b.held {
		if !b.share.TryAcquire(b.used - b.held) {
			return errOverBudget
		}
		b.held = b.used
	}
	return nil
}
