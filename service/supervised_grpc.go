package service

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// grpcMonitors has the monitor of each supervised gRPC service, by the service's full name.
type grpcMonitors map[string]*supervise.Monitor

// aroundRules returns interceptors that contain the panics of access rules.
func (g grpcMonitors) aroundRules() []grpc.ServerOption {
	return g.interceptors(func(ctx context.Context, m *supervise.Monitor, next func(context.Context) error) error {
		return m.Call(func() error { return next(ctx) })
	})
}

// aroundHandlers returns the innermost interceptors. The others see a handler's panic as an error,
// so they audit the call and release its memory as usual.
func (g grpcMonitors) aroundHandlers() []grpc.ServerOption {
	return g.interceptors(func(ctx context.Context, m *supervise.Monitor, next func(context.Context) error) error {
		if !m.Enabled() {
			return wire.Status(m.DisabledError())
		}
		return serveCall(ctx, m, isInternalStatus, next)
	})
}

func (g grpcMonitors) interceptors(around func(context.Context, *supervise.Monitor, func(context.Context) error) error) []grpc.ServerOption {
	call := func(ctx context.Context, method string, next func(context.Context) error) error {
		service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/")
		m := g[service]
		if m == nil {
			return next(ctx)
		}
		err := around(ctx, m, next)
		if supervise.IsPanic(err) {
			return wire.Status(err)
		}
		return err
	}
	unary := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (resp any, err error) {
		err = call(ctx, info.FullMethod, func(ctx context.Context) (err error) { resp, err = handle(ctx, req); return err })
		return resp, err
	}
	streaming := func(impl any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		return call(ss.Context(), info.FullMethod, func(ctx context.Context) error { return handle(impl, scopedStream{ss, ctx}) })
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(unary), grpc.ChainStreamInterceptor(streaming)}
}

type scopedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s scopedStream) Context() context.Context { return s.ctx }

// SendMsg sends nothing after a panic on one of the call's goroutines, whose part of msg may be missing.
func (s scopedStream) SendMsg(msg any) error {
	if s.ctx.Err() != nil && supervise.IsPanic(context.Cause(s.ctx)) {
		return context.Cause(s.ctx)
	}
	return s.ServerStream.SendMsg(msg)
}

// isInternalStatus reports whether a handler has returned an internal error. gRPC itself uses that
// code, without details, for a client's malformed message.
func isInternalStatus(err error) bool {
	s := status.Convert(wire.Status(err))
	return s.Code() == codes.Internal && len(s.Details()) > 0
}
