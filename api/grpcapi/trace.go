package grpcapi

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/internal/host/tracing"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// Traced are the options of a server whose calls with one answer are traced. Streams trace
// what goes over them: see Config.
func Traced(t *tracing.Tracer) []grpc.ServerOption {
	if t == nil {
		return nil
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		ctx, span := t.Call(ctx, info.FullMethod, header(ctx, tracing.Parent), header(ctx, tracing.State))
		resp, err := handle(ctx, req)
		span.End(wire.FromStatus(err))
		return resp, err
	})}
}

func header(ctx context.Context, name string) string {
	if v := metadata.ValueFromIncomingContext(ctx, name); len(v) > 0 {
		return v[0]
	}
	return ""
}

// failure is why a batch was refused as a whole.
func failure(a *wire.PutAnswer) error {
	if a.Err == nil {
		return nil
	}
	return a.Err
}
