package service

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

func (s *supervised) superviseAWS(api awsapi.Service) awsapi.Service {
	api.Operations = slices.Clone(api.Operations)
	for i := range api.Operations {
		op := &api.Operations[i]
		m := s.monitorOf(op.Name)
		superviseRules(m, op)
		superviseHandlers(m, op)
	}
	return api
}

// monitorOf returns the monitor for an operation. Two services have theirs in another's API.
func (s *supervised) monitorOf(operation string) *supervise.Monitor {
	switch name := s.monitor.Name(); {
	case name == supervise.Streams && strings.Contains(operation, "Channel"):
		return s.supervisor.Service(supervise.Delivery)
	case name == supervise.Catalog && strings.Contains(operation, "Crawl"):
		return s.supervisor.Service(supervise.Crawlers)
	}
	return s.monitor
}

func superviseRules(m *supervise.Monitor, op *awsapi.Operation) {
	if resource := op.Resource; resource != nil {
		op.Resource = func(r *awsapi.Request) (arn string, err error) {
			if !m.Enabled() { // the rule may look up what the request names
				return "", disabled(m, r)
			}
			err = m.Call(func() (err error) { arn, err = resource(r); return err })
			return arn, err
		}
	}
	if also := op.Also; also != nil {
		op.Also = func(r *awsapi.Request) (rights []awsapi.Right) {
			orAbort(m, func() { rights = also(r) })
			return rights
		}
	}
}

func superviseHandlers(m *supervise.Monitor, op *awsapi.Operation) {
	if op.Handle != nil {
		handle := superviseHandler(m, op.Handle)
		op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			reply, err := handle(ctx, r)
			if err != nil || reply == nil {
				return nil, err
			}
			return func(o shape.Out) { orAbort(m, func() { reply(o) }) }, nil
		}
	}
	if op.Stream != nil {
		begin := superviseHandler(m, op.Stream)
		op.Stream = func(ctx context.Context, r *awsapi.Request) (awsapi.Events, error) {
			events, err := begin(ctx, r)
			if err != nil || events == nil {
				return nil, err
			}
			return func(ctx context.Context, send func(awsapi.Event) error) error {
				return serveCall(ctx, m, isLocalFault, func(ctx context.Context) error { return events(ctx, send) })
			}, nil
		}
	}
	if serve := op.Serve; serve != nil {
		op.Serve = func(ctx context.Context, w http.ResponseWriter, r *awsapi.Request) error {
			if !m.Enabled() {
				return disabled(m, r)
			}
			return serveCall(ctx, m, isLocalFault, func(ctx context.Context) error { return serve(ctx, w, r) })
		}
	}
}

type awsHandler[T any] = func(context.Context, *awsapi.Request) (T, error)

func superviseHandler[T any](m *supervise.Monitor, f awsHandler[T]) awsHandler[T] {
	return func(ctx context.Context, r *awsapi.Request) (result T, err error) {
		if !m.Enabled() {
			return result, disabled(m, r)
		}
		err = serveCall(ctx, m, isInternal, func(ctx context.Context) (err error) { result, err = f(ctx, r); return err })
		return result, err
	}
}

// orAbort calls a function that cannot return an error. It reports a panic and passes it on to the
// server, which fails the request.
func orAbort(m *supervise.Monitor, f func()) {
	if !m.Do(f) {
		panic(http.ErrAbortHandler)
	}
}

// disabled returns the same code as a call of an AWS service that Runnel lacks. No SDK retries it.
func disabled(m *supervise.Monitor, r *awsapi.Request) error {
	err := &awsapi.Error{Code: "UnsupportedService", Message: awsapi.ErrorOf(m.DisabledError()).Message}
	if r.HTTP != nil && r.HTTP.Method == http.MethodHead {
		err.Status = http.StatusNotImplemented // there is no body, and S3 clients take 400 for a wrong region
	}
	return err
}

// isInternal reports whether an error is neither the caller's fault nor caused by load or an outage.
func isInternal(err error) bool {
	_, deliberate := errors.AsType[*awsapi.Error](err)
	return !deliberate && stream.CodeOf(err) == stream.CodeInternal && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled)
}

// isLocalFault is isInternal for a handler that also returns the errors of its connection.
func isLocalFault(err error) bool {
	_, catalogued := errors.AsType[*stream.Error](err)
	_, file := errors.AsType[*fs.PathError](err)
	return (catalogued || file) && isInternal(err)
}
