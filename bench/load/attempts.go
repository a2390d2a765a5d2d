package load

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/client"
)

type (
	observerKey struct{}
	attemptsKey struct{}
)

// ObserveFailedReads returns a context in which the readers of Poll call observe for each request
// for records that fails, such as a throttled one, before they try again.
func ObserveFailedReads(ctx context.Context, observe func(err error, took time.Duration)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// ReadHook returns a hook for a client that retries failed reads itself. With it, Poll observes and
// times each attempt. Without it, a throttled read looks like a slow one.
func ReadHook() client.Hook { return readHook{} }

type readHook struct{}

func (readHook) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	a, ok := ctx.Value(attemptsKey{}).(*attempts)
	if !ok || c.Method != "ReadRecords" {
		return ctx, nil
	}
	began := time.Now()
	return ctx, func(err error) { a.ended(err, time.Since(began)) }
}

// attempts follows the attempts of one request for a page, which happen one after the other.
type attempts struct {
	observe  func(error, time.Duration)
	canceled func() bool
	count    int
	took     time.Duration // the last one
}

func (a *attempts) ended(err error, took time.Duration) {
	a.count, a.took = a.count+1, took
	if err != nil && !a.canceled() {
		a.observe(err, took)
	}
}

// page requests a page and reports each failed attempt to the context's observer.
func (p poller) page(ctx context.Context, iterator string) (*Chunk, string, error) {
	observe, ok := ctx.Value(observerKey{}).(func(error, time.Duration))
	if !ok {
		return p.pages.Page(ctx, iterator)
	}
	a := &attempts{observe: observe, canceled: func() bool { return ctx.Err() != nil }}
	began := time.Now()
	c, next, err := p.pages.Page(context.WithValue(ctx, attemptsKey{}, a), iterator)
	switch {
	case a.count == 0: // no hook has seen the request
		a.ended(err, time.Since(began))
	case a.count > 1 && err == nil:
		c.Took = a.took
	}
	return c, next, err
}
