package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/client"
)

type (
	observerKey struct{}
	attemptsKey struct{}
)

// ErrIterator is wrapped by the observed errors of requests for an iterator, which has a quota of its own.
var ErrIterator = errors.New("request an iterator")

// ObserveFailedReads returns a context in which the readers of Poll call observe for each request
// for records or an iterator that fails, such as a throttled one, before they try again.
func ObserveFailedReads(ctx context.Context, observe func(err error, took time.Duration)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// ReadHook returns a hook for a client that retries failed reads itself. With it, Poll observes and
// times each attempt. Without it, a throttled read looks like a slow one.
func ReadHook() client.Hook { return readHook{} }

type readHook struct{}

func (readHook) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	a, ok := ctx.Value(attemptsKey{}).(*attempts)
	if !ok || c.Method != "ReadRecords" && c.Method != "GetIterator" {
		return ctx, nil
	}
	began := time.Now()
	return ctx, func(err error) { a.ended(err, time.Since(began)) }
}

// attempts follows the attempts of one request, which happen one after the other.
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

// observed makes a request and reports each failed attempt to the context's observer. If there were
// several attempts, it returns the time of the last, and otherwise 0.
func observed(ctx context.Context, request func(context.Context) error) (last time.Duration, err error) {
	observe, ok := ctx.Value(observerKey{}).(func(error, time.Duration))
	if !ok {
		return 0, request(ctx)
	}
	a := &attempts{observe: observe, canceled: func() bool { return ctx.Err() != nil }}
	began := time.Now()
	err = request(context.WithValue(ctx, attemptsKey{}, a))
	switch {
	case a.count == 0: // no hook has seen the request
		a.ended(err, time.Since(began))
	case a.count > 1:
		last = a.took
	}
	return last, err
}

func (p poller) page(ctx context.Context, iterator string) (c *Chunk, next string, err error) {
	last, err := observed(ctx, func(ctx context.Context) (err error) {
		c, next, err = p.pages.Page(ctx, iterator)
		return err
	})
	if last > 0 && err == nil {
		c.Took = last
	}
	return c, next, err
}

func (p poller) iterator(ctx context.Context, shard string, from From) (iterator string, err error) {
	if observe, ok := ctx.Value(observerKey{}).(func(error, time.Duration)); ok {
		ctx = ObserveFailedReads(ctx, func(err error, took time.Duration) { observe(fmt.Errorf("%w: %w", ErrIterator, err), took) })
	}
	_, err = observed(ctx, func(ctx context.Context) (err error) {
		iterator, err = p.pages.Iterator(ctx, shard, from)
		return err
	})
	return iterator, err
}
