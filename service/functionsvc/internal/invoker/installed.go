package invoker

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// Installed reports whether a function of the operator has taken the name. Such functions run
// unconfined, so they belong to the cluster's own account.
func (v *Invoker) Installed(ref store.Ref) bool {
	return ref.Account == v.cfg.Home.Account && v.cfg.Installed != nil && v.cfg.Installed.Has(processing.Function{ARN: ref.ARN(), Name: ref.Name})
}

// invokesInstalled gives an installed function a single ARN, so that naming another region evades no policy.
func (v *Invoker) invokesInstalled(ref store.Ref) bool {
	return ref.Realm == v.cfg.Home && ref.Qualifier == "" && v.Installed(ref)
}

func (v *Invoker) runInstalled(ctx context.Context, ref store.Ref, req Request) (Result, error) {
	began := time.Now()
	response, err := v.cfg.Installed.Invoke(ctx, processing.Function{ARN: ref.ARN(), Name: ref.Name}, req.Payload)
	result := Result{RequestID: req.ID, Version: store.Latest, Payload: response, Duration: time.Since(began)}
	failure, isFailure := errors.AsType[*processing.FunctionError](err)
	switch {
	case err == nil:
		return result, nil
	case ctx.Err() != nil:
		return Result{}, ctx.Err()
	case isFailure && failure.Code == processing.CodeTimedOut:
		result.failure = procpool.TimedOut
	case isFailure && failure.Code == processing.CodeFailed:
		result.failure = procpool.HandlerError
	default:
		return Result{}, stream.Errorf(stream.CodeUnavailable, "This node cannot run function %s: %v", ref.Name, err)
	}
	v.cfg.Logs.Write(logsink.Entry{ARN: ref.ARN(), RequestID: req.ID, Text: failure.Error(), System: true})
	result.Failed = true
	result.Payload, err = json.Marshal(map[string]string{"errorType": failure.Code, "errorMessage": failure.Error()})
	return result, err
}
