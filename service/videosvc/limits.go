package videosvc

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	// A node accepts one connection for every connectionBytes of a share's maximum. The connections' own
	// buffers are not charged to the share, because they would keep it full for days.
	connectionBytes      = 256 << 10
	connectionsPerStream = 32

	// stallSeconds is how long a slow peer may keep others waiting for memory.
	stallSeconds = 5

	// waitTimeout limits how long a call without a deadline looks for its stream or its fragments.
	waitTimeout = 30 * time.Second

	// AWS's rates, per second and connection.
	putFragmentRate = 5
	putByteRate     = 12.5e6
	getByteRate     = 25e6
	burstSeconds    = 10
)

var errStopping = stream.Errorf(stream.CodeUnavailable, "The node is shutting down. Connect again.")

// connections bounds a node's uploads or its readers. It is safe for concurrent use.
type connections struct {
	noun     string
	share    *memory.Share
	stopping <-chan struct{}

	open, sentBytes atomic.Int64

	mu     sync.Mutex
	counts map[string]int64 // by account and by stream ID
}

func newConnections(env *service.Env, use memory.Use, noun string) *connections {
	return &connections{noun: noun, share: env.Memory.Share(use), stopping: env.Stopping, counts: map[string]int64{}}
}

func (c *connections) acquire(v *store.Stream) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.share.Max() / connectionBytes
	perAccount := limit * 3 / 4
	if c.open.Load() >= limit || c.counts[v.Realm.Account] >= perAccount || c.counts[v.ID] >= connectionsPerStream {
		return &awsapi.Error{Code: "ConnectionLimitExceededException", Message: fmt.Sprintf(
			"This node allows %d %s, %d per account and %d per stream. Close some, or use another node.", limit, c.noun, perAccount, connectionsPerStream)}
	}
	c.add(v, 1)
	return nil
}

func (c *connections) release(v *store.Stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(v, -1)
}

func (c *connections) add(v *store.Stream, n int64) {
	c.open.Add(n)
	for _, key := range []string{v.Realm.Account, v.ID} {
		if c.counts[key] += n; c.counts[key] == 0 {
			delete(c.counts, key)
		}
	}
}

// watch calls serve with a context that ends at shutdown. It disconnects a slow peer when others need memory.
func (c *connections) watch(ctx context.Context, w http.ResponseWriter, serve func(context.Context, http.ResponseWriter) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	watched := &watchedWriter{ResponseWriter: w, sentBytes: &c.sentBytes}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(supervise.Func(ctx, func() {
		for stalled := 0; ctx.Err() == nil; {
			select {
			case <-ctx.Done():
			case <-c.stopping:
				cancel(errStopping)
			case <-time.After(time.Second):
				if stalled++; !watched.writing.Load() || c.share.Excess() == 0 {
					stalled = 0
				} else if stalled >= stallSeconds {
					_ = http.NewResponseController(w).SetWriteDeadline(time.Now()) // fails only without a connection
				}
			}
		}
	}))
	return causeOf(ctx, serve(ctx, watched))
}

// causeOf returns why ctx has ended in place of the error that this has led to.
func causeOf(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

type watchedWriter struct {
	http.ResponseWriter

	writing   atomic.Bool
	sentBytes *atomic.Int64
}

// Unwrap is for http.ResponseController.
func (w *watchedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.writing.Store(true)
	defer w.writing.Store(false)
	n, err := w.ResponseWriter.Write(p)
	w.sentBytes.Add(int64(n))
	return n, err
}

// pacer slows one connection to a rate. The zero value never waits.
type pacer struct{ bucket quota.Bucket }

func (s *Service) newPacer(rate float64) pacer {
	if !s.quotas {
		return pacer{}
	}
	return pacer{quota.NewBucket(rate, burstSeconds*rate, time.Now())}
}

// spend waits until the rate allows n, or until ctx ends.
func (p *pacer) spend(ctx context.Context, n int64) {
	now := time.Now()
	p.bucket.Spend(now, float64(n))
	if wait := p.bucket.Wait(now); wait > 0 {
		retry.Sleep(ctx, wait)
	}
}
