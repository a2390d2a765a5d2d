package invoker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// lookupTimeout bounds the reads for callers that pass no context.
const lookupTimeout = 10 * time.Second

// For returns the functions that the delivery streams and SQL applications of a realm may call. In
// order of precedence, they are those of --functions, the realm's uploaded ones, and those of
// --lambda-endpoint. The first and the last are for the cluster's own account only.
func (v *Invoker) For(owner stream.Realm) processing.Functions { return processors{v, owner} }

// AuthorizeUse returns an error if arn names an uploaded function of owner that the caller may not
// invoke or that cannot run. The operator's functions need no right in a delivery stream.
func (v *Invoker) AuthorizeUse(owner stream.Realm, arn string, authorize func(action, resource string) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	ref, ok := processors{v, owner}.uploadedRef(arn)
	if !ok {
		return nil
	}
	f, err := v.cfg.Store.Get(ctx, ref)
	if notFound(err) {
		return nil
	} else if err != nil {
		return err
	}
	if err := authorize(Action, ref.ARN()); err != nil {
		return err
	}
	return v.checkState(f)
}

func notFound(err error) bool { return err != nil && stream.CodeOf(err) == stream.CodeNotFound }

// transient reports whether an invocation failed only because the cluster is busy or has no leader.
func transient(err error) bool {
	return err != nil && (stream.CodeOf(err) == stream.CodeUnavailable || stream.CodeOf(err) == stream.CodeOverloaded)
}

type processors struct {
	invoker *Invoker
	owner   stream.Realm
}

// uploadedRef reports whether arn can mean one of the owner's uploaded functions.
func (p processors) uploadedRef(arn string) (store.Ref, bool) {
	ref, err := store.ParseRef(p.owner, arn)
	return ref, err == nil && ref.Realm == p.owner && !p.invoker.Installed(ref)
}

// operators returns the operator's functions that include f, or nil.
func (p processors) operators(f processing.Function) processing.Functions {
	cfg := &p.invoker.cfg
	for _, place := range []processing.Functions{cfg.Installed, cfg.Remote} {
		if p.owner.Account == cfg.Home.Account && place != nil && place.Has(f) {
			return place
		}
	}
	return nil
}

func (p processors) Has(f processing.Function) bool {
	if p.operators(f) != nil {
		return true
	}
	ref, ok := p.uploadedRef(f.ARN)
	if !ok || !p.invoker.cfg.Uploads {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	err := p.invoker.Runnable(ctx, ref)
	return err == nil || transient(err)
}

func (p processors) Invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	if ref, ok := p.uploadedRef(f.ARN); ok && p.invoker.cfg.Uploads {
		if response, err := p.invokeUploaded(ctx, ref, event); !notFound(err) {
			return response, err
		}
	}
	if place := p.operators(f); place != nil {
		return place.Invoke(ctx, f, event)
	}
	return nil, &processing.FunctionError{Code: processing.CodeNoFunction, Err: fmt.Errorf("function %s does not exist on this server", f.Name)}
}

// invokeUploaded waits out transient errors, which would otherwise use up a delivery stream's
// retries and send intact records to its error output.
func (p processors) invokeUploaded(ctx context.Context, ref store.Ref, event []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, processing.LongestCall)
	defer cancel()
	req := Request{Payload: event, Background: true}
	result, err := p.invoker.Invoke(ctx, ref, req)
	for transient(err) && retry.Sleep(ctx, time.Second) {
		result, err = p.invoker.Invoke(ctx, ref, req)
	}
	switch {
	case transient(err):
		return nil, &processing.FunctionError{Code: processing.CodeThrottled, Err: err}
	case result.failure == procpool.TimedOut || errors.Is(err, context.DeadlineExceeded):
		return nil, &processing.FunctionError{Code: processing.CodeTimedOut, Err: errors.New("the function timed out")}
	case result.Failed:
		return nil, &processing.FunctionError{Code: processing.CodeFailed, Err: fmt.Errorf("the function failed: %.500s", result.Payload)}
	}
	return result.Payload, err
}

// Close does nothing, because the services that opened the functions close them.
func (processors) Close() error { return nil }
