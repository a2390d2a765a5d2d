package node

import (
	"context"
	"path"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// refusing is a broker whose puts fail when a test wants it.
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

// SubscribeOn fails a subscription that shares its call as if it had a Subscribe call of its own.
func (r refusing) SubscribeOn(ctx context.Context, name, shard string, from broker.From, t broker.Terms) (*broker.Subscription, error) {
	if method, _ := grpc.Method(ctx); method == runnelv1.SubscriptionService_SubscribeShards_FullMethodName {
		if err := r.refuse("Subscribe"); err != nil {
			return nil, err
		}
	}
	return r.Broker.SubscribeOn(ctx, name, shard, from, t)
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

// forClients is what the gRPC server serves, and options of it.
func (n *Node) forClients() (grpcapi.Broker[*broker.Subscription], []grpc.ServerOption) {
	refuse := n.cfg.Refuse
	if refuse == nil {
		return n.broker, nil
	}
	return refusing{n.broker, refuse}, []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(refuseUnary(refuse)), grpc.ChainStreamInterceptor(refuseStream(refuse)),
	}
}

// refuseUnary runs the handler despite an error with CodeUnknownOutcome, which stands for a lost response.
func refuseUnary(refuse func(call string) error) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		err := refuse(path.Base(info.FullMethod))
		if err == nil || stream.CodeOf(err) == stream.CodeUnknownOutcome {
			if resp, failed := handler(ctx, req); err == nil || failed != nil {
				return resp, failed
			}
		}
		return nil, wire.Status(err)
	}
}

func refuseStream(refuse func(call string) error) grpc.StreamServerInterceptor {
	return func(server any, call grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		if err := refuse(path.Base(info.FullMethod)); err != nil {
			return wire.Status(err)
		}
		return handler(server, call)
	}
}
