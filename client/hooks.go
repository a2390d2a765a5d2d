package client

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// A Hook observes a client, for metrics or tracing. It implements CallHook, BatchHook or both.
// Hooks are called synchronously from several goroutines, so they must be fast and safe for
// concurrent use.
type Hook any

// CallHook is called before each attempt of a call, including retries and each request that PutMany
// sends. The attempt uses the returned context. If done is not nil, it is called with the attempt's
// error. Subscriptions and other streaming reads are not calls.
type CallHook interface {
	OnCall(ctx context.Context, c Call) (_ context.Context, done func(error))
}

// BatchHook is called for each batch that a subscription receives, with the name of the stream.
// It may keep the records, so a client with such a hook allocates memory for borrowed batches too.
type BatchHook interface{ OnBatch(name string, b *Batch) }

// Call describes an attempt to a CallHook.
type Call struct {
	Method  string // gRPC method name, such as DescribeStream; "Put" for every method that stores records
	Stream  string // "" if the call does not concern a stream
	Records int    // number of records to store
	Bytes   int    // total size of their keys and data
}

// WithHooks adds hooks to the client. It can be given more than once.
func WithHooks(h ...Hook) Option { return func(o *config) { o.hooks = append(o.hooks, h...) } }

type hooks []Hook

// begin tells of an attempt. The function that it returns ends it.
func (hs hooks) begin(ctx context.Context, c Call) (context.Context, func(error)) {
	var ends []func(error)
	for _, h := range hs {
		if h, has := h.(CallHook); has {
			var done func(error)
			if ctx, done = h.OnCall(ctx, c); done != nil {
				ends = append(ends, done)
			}
		}
	}
	return ctx, func(err error) {
		for i := len(ends) - 1; i >= 0; i-- {
			ends[i](err)
		}
	}
}

// seeBatches reports whether there is a BatchHook.
func (hs hooks) seeBatches() bool {
	return slices.ContainsFunc(hs, func(h Hook) bool { _, has := h.(BatchHook); return has })
}

func (hs hooks) batch(name string, b *Batch) {
	for _, h := range hs {
		if h, has := h.(BatchHook); has {
			h.OnBatch(name, b)
		}
	}
}

// unary tells of the calls that have one answer.
func (hs hooks) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if len(hs) == 0 {
		return call(ctx, method, req, reply, cc, opts...)
	}
	c := Call{Method: path.Base(method)}
	switch r := req.(type) {
	case interface{ GetStream() string }:
		c.Stream = r.GetStream()
	case interface{ GetName() string }:
		c.Stream = r.GetName()
	}
	ctx, done := hs.begin(ctx, c)
	err := call(ctx, method, req, reply, cc, opts...)
	done(wire.FromStatus(err))
	return err
}

// hookedConn reports unary calls on a connection that the client has not dialed, and so cannot give an
// interceptor.
type hookedConn struct {
	grpc.ClientConnInterface

	hooks hooks
}

func (h hookedConn) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	invoke := func(ctx context.Context, method string, req, reply any, _ *grpc.ClientConn, opts ...grpc.CallOption) error {
		return h.ClientConnInterface.Invoke(ctx, method, req, reply, opts...)
	}
	return h.hooks.unary(ctx, method, req, reply, nil, invoke, opts...)
}

// putOne makes one attempt of a Put, which ends at the deadline unless that is zero.
func (c *Client) putOne(ctx context.Context, name string, e *wire.PutEntry, deadline time.Time) (stream.Sequence, error) {
	l := c.laneOf(name, e)
	l = l.node.sharedLane(wire.EntrySize(e), l)
	if len(c.cfg.hooks) == 0 {
		return l.putOne(ctx, name, e, deadline)
	}
	ctx, done := c.cfg.hooks.begin(ctx, Call{Method: "Put", Stream: name, Records: 1, Bytes: len(e.PartitionKey) + len(e.Data)})
	seq, err := l.putOne(ctx, name, e, deadline)
	done(err)
	return seq, err
}

// attempt sends some of the records once. See send.
func (c *Client) attempt(ctx context.Context, name string, records []Record, which []int, results []PutResult) error {
	if len(c.cfg.hooks) == 0 {
		return c.send(ctx, name, records, which, results)
	}
	told := Call{Method: "Put", Stream: name, Records: len(which)}
	for _, i := range which {
		told.Bytes += records[i].Size()
	}
	ctx, done := c.cfg.hooks.begin(ctx, told)
	err := c.send(ctx, name, records, which, results)
	first := err
	for _, i := range which {
		first = cmp.Or(first, results[i].Err)
	}
	done(first)
	return err
}
