package grpcapi

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Belong refuses calls that are meant for another cluster: a client that was told where
// this node's cluster is may find another one there, behind an address that means
// something else to it. cluster is this node's, "" if it has none.
func Belong(cluster func() string) []grpc.ServerOption {
	check := func(ctx context.Context) error {
		meant := metadata.ValueFromIncomingContext(ctx, wire.MeantFor)
		if len(meant) == 0 || meant[0] == cluster() {
			return nil
		}
		return wire.Status(stream.Errorf(stream.CodeUnavailable, "the request is for cluster %.32s, but this node belongs to a different cluster", meant[0]))
	}
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if err := check(ctx); err != nil {
				return nil, err
			}
			return handle(ctx, req)
		}),
		grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			if err := check(s.Context()); err != nil {
				s.SetTrailer(metadata.Pairs(wire.PutsRead, "0", wire.MeantFor, cluster()))
				return err
			}
			return handle(srv, s)
		}),
	}
}
