package producer

import (
	"context"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Future is the pending result of a record. It is safe for concurrent use.
type Future struct {
	done   chan struct{}
	result Result
}

// Send is like Put, but returns a Future instead of taking a callback.
func (p *Producer) Send(ctx context.Context, r client.Record) (*Future, error) {
	f := &Future{done: make(chan struct{})}
	err := p.Put(ctx, r, func(res Result) {
		f.result = res
		close(f.done)
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Done returns a channel that is closed when the result is available.
func (f *Future) Done() <-chan struct{} { return f.done }

// Wait blocks until the result is available and returns it. If ctx is canceled first, the result
// has a stream.CodeUnknownOutcome error, and the producer keeps trying to store the record.
func (f *Future) Wait(ctx context.Context) Result {
	select {
	case <-f.done:
		return f.result
	case <-ctx.Done():
		return Result{Err: stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "stopped waiting for the result; the record may still be stored")}
	}
}
