package simcluster

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/stream"
)

// peers connects a process to the others over the simulated network.
type peers struct {
	cluster *Cluster
	from    *Process
}

type peer struct {
	peers

	to string
}

func (p peers) Peer(node string) broker.Peer { return peer{p, node} }

// remote runs f at the other node, and reports a network failure as the real transport does.
func remote[T any](ctx context.Context, p peer, f func(context.Context, broker.Local) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	deadline, _ := ctx.Deadline()
	var result, none T
	var arrived atomic.Bool
	err := p.from.net.Call(ctx, p.to, func(ctx context.Context) (err error) {
		arrived.Store(true)
		other := p.cluster.At(slices.IndexFunc(p.cluster.Nodes, func(n *Node) bool { return n.ID == p.to }))
		if !other.open.Load() {
			return stream.Errorf(stream.CodeUnavailable, "node %s is starting", p.to)
		}
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		result, err = f(ctx, other.Broker.Local())
		return err
	})
	_, answered := errors.AsType[*stream.Error](err)
	switch {
	case err == nil:
		return result, nil
	case answered:
		return none, err
	case arrived.Load() || ctx.Err() != nil || errors.Is(err, simnet.ErrClosed):
		return none, stream.Wrap(stream.CodeUnknownOutcome, err, "the connection was lost")
	}
	return none, stream.Wrap(stream.CodeUnavailable, err, "the node is unreachable")
}

func (p peer) Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	records, call := slices.Clone(records), invocation.CallFrom(ctx)
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]broker.PutResult, error) {
		return b.Put(invocation.WithCall(ctx, call), name, records)
	})
}

func (p peer) PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error) {
	records = slices.Clone(records)
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]broker.PutResult, error) {
		return b.PutOnce(ctx, name, once, records)
	})
}

func (p peer) Read(ctx context.Context, req broker.ReadRequest) (broker.Part, error) {
	part, err := remote(ctx, p, func(ctx context.Context, b broker.Local) (broker.Part, error) { return b.Read(ctx, req) })
	if stream.CodeOf(err) == stream.CodeUnknownOutcome { // as in the real transport: a read has no effect
		err = stream.Wrap(stream.CodeUnavailable, err, "the node is unreachable")
	}
	return part, err
}

func (p peer) Call(ctx context.Context, method string, request []byte) ([]byte, error) {
	return remote(ctx, p, func(ctx context.Context, b broker.Local) ([]byte, error) { return b.Call(ctx, method, request) })
}
