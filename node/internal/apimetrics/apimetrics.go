// Package apimetrics exports whether a node is ready, and how many of its calls fail through no fault
// of the caller. The alerts RunnelNotReady and RunnelRequestsFailing use these metrics.
package apimetrics

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// readyTimeout bounds how long a node that is not ready delays a scrape.
const readyTimeout = time.Second

// RegisterReady exports the result of the check behind /readyz.
func RegisterReady(reg prometheus.Registerer, ready func(context.Context) error) {
	opts := prometheus.GaugeOpts{Name: "runnel_ready", Help: "1 if the node passes the check of /readyz, otherwise 0."}
	reg.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 {
		ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
		defer cancel()
		if ready(ctx) != nil {
			return 0
		}
		return 1
	}))
}

// Calls counts the calls of one API. Its series exist from the start, so that Prometheus sees the first
// failure as an increase. It is safe for concurrent use.
type Calls struct{ all, failed prometheus.Counter }

// NewCalls registers the counters of an API, which is "aws" or "grpc".
func NewCalls(reg prometheus.Registerer, api string) Calls {
	labels := prometheus.Labels{"api": api}
	c := Calls{
		all: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "runnel_api_calls_total", Help: "Calls that have ended. Each batch of a put stream is a call.", ConstLabels: labels,
		}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "runnel_api_failed_calls_total", Help: "Calls that failed with a server error, as a whole or for some of their records.", ConstLabels: labels,
		}),
	}
	reg.MustRegister(c.all, c.failed)
	return c
}

// Count counts one call.
func (c Calls) Count(failed bool) {
	c.all.Inc()
	if failed {
		c.failed.Inc()
	}
}

// ServerOptions returns the options that count the calls of a gRPC server.
func (c Calls) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(c.unary), grpc.ChainStreamInterceptor(c.stream)}
}

func (c Calls) unary(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	resp, err := handle(ctx, req)
	failed := callFailed(ctx, err)
	if puts, ok := resp.(interface{ GetResults() []*runnelv1.PutResult }); ok {
		failed = failed || slices.ContainsFunc(puts.GetResults(), func(r *runnelv1.PutResult) bool {
			return r.GetError() != nil && serverError(wire.ToError(r.GetError()))
		})
	}
	if a, ok := resp.(*wire.DeliveryAnswer); ok && a != nil {
		failed = failed || anyFailed(a.Results)
	}
	c.Count(failed)
	return resp, err
}

func (c Calls) stream(server any, call grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if info.FullMethod == runnelv1.RecordService_PutStream_FullMethodName {
		call = putStream{call, c}
	}
	err := handle(server, call)
	c.Count(callFailed(call.Context(), err))
	return err
}

// putStream counts each answer as a call.
type putStream struct {
	grpc.ServerStream
	calls Calls
}

// SendMsg implements grpc.ServerStream.
func (s putStream) SendMsg(m any) error {
	if a, ok := m.(*wire.PutAnswer); ok {
		s.calls.Count(serverError(a.Err) || anyFailed(a.Results))
	}
	return s.ServerStream.SendMsg(m)
}

func anyFailed(results []wire.PutResult) bool {
	return slices.ContainsFunc(results, func(r wire.PutResult) bool { return serverError(r.Err) })
}

// callFailed does not blame the node for a call that its client has canceled. It does for one that
// ran out of time, as calls beside a hung node do.
func callFailed(ctx context.Context, err error) bool {
	if err == nil || status.Code(err) == codes.Unimplemented {
		return false
	}
	if deadline, ok := ctx.Deadline(); ctx.Err() != nil && (!ok || time.Now().Before(deadline)) {
		return false
	}
	e, _ := errors.AsType[*stream.Error](wire.FromStatus(err))
	return serverError(e)
}

func serverError(e *stream.Error) bool {
	if e == nil {
		return false
	}
	switch e.Code {
	case stream.CodeUnavailable, stream.CodeOverloaded, stream.CodeDiskFull, stream.CodeUnknownOutcome, stream.CodeCorrupt, stream.CodeInternal:
		return true
	}
	return false
}
