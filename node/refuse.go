package node

import (
	"context"
	"path"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// refusing is a broker whose puts and subscriptions fail when a test wants it.
type refusing struct {
	*broker.Broker

	refuse func(call string) error
}

func (r refusing) Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	return r.put(func() ([]broker.PutResult, error) { return r.Broker.Put(ctx, name, records) })
}

func (r refusing) PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error) {
	return r.put(func() ([]broker.PutResult, error) { return r.Broker.PutOnce(ctx, name, once, records) })
}

// put stores the records all the same if the error says that nobody knows.
func (r refusing) put(store func() ([]broker.PutResult, error)) ([]broker.PutResult, error) {
	err := r.refuse("Put")
	if err == nil || stream.CodeOf(err) == stream.CodeUnknownOutcome {
		results, failed := store()
		if err == nil || failed != nil {
			return results, failed
		}
	}
	return nil, err
}

func (r refusing) SubscribeOn(ctx context.Context, name, shard string, from broker.From, t broker.Terms) (*broker.Subscription, error) {
	if err := r.refuse("Subscribe"); err != nil {
		return nil, err
	}
	return r.Broker.SubscribeOn(ctx, name, shard, from, t)
}

// forClients is what the gRPC server serves, and options of it.
func (n *Node) forClients() (grpcapi.Broker[*broker.Subscription], []grpc.ServerOption) {
	refuse := n.cfg.Refuse
	if refuse == nil {
		return n.broker, nil
	}
	return refusing{n.broker, refuse}, []grpc.ServerOption{grpc.ChainUnaryInterceptor(
		func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
			if err := refuse(path.Base(info.FullMethod)); err != nil {
				return nil, wire.Status(err)
			}
			return handler(ctx, req)
		})}
}
