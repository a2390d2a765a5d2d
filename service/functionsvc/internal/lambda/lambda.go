// Package lambda serves the REST API of AWS Lambda.
package lambda

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/domain/shapes"
	"github.com/runnel-io/runnel/internal/lib/origin"
	"github.com/runnel-io/runnel/internal/service/lake"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const (
	codeConflict     = "ResourceConflictException"
	codeContent      = "InvalidRequestContentException"
	codeInvalid      = "InvalidParameterValueException"
	codeNotFound     = awsapi.CodeResourceNotFound
	codePrecondition = "PreconditionFailedException"
	codeStorage      = "CodeStorageExceededException"
	codeThrottled    = "TooManyRequestsException"
	codeTooLarge     = "RequestTooLargeException"

	functionsPath = "/2015-03-31/functions"
	functionPath  = functionsPath + "/{FunctionName}"
)

// API holds what the operations use.
type API struct {
	Store    *store.Store
	Control  *control.Manager
	Invoker  *invoker.Invoker
	Mappings *mapping.Registry
	Lake     *lake.Lake
	Guard    *auth.Guard
	Origins  origin.Policy
	Now      func() time.Time
}

// Service returns the operations on functions, event source mappings and their tags.
func (a *API) Service() awsapi.Service {
	all := slices.Concat(a.changes(), a.reads(), []awsapi.Operation{a.invokeOperation()}, a.concurrency(), a.tags())
	for i := range all {
		op := &all[i]
		op.BindURI = true
		if op.Resource == nil {
			op.Resource = func(r *awsapi.Request) (string, error) {
				ref, err := functionOf(r)
				return ref.ARN(), err
			}
		}
	}
	all = append(all, a.Mappings.Operations()...)
	for i := range all {
		translateErrors(&all[i])
	}
	return awsapi.Service{Protocol: awsapi.RESTJSON, SigningName: "lambda", Namespace: "com.amazonaws.lambda", Unsigned: true, Operations: all}
}

// functionOf returns the function that a request names.
func functionOf(r *awsapi.Request) (store.Ref, error) {
	name := r.HTTP.PathValue("FunctionName")
	if name == "" {
		name = r.Text("FunctionName")
	}
	ref, err := store.ParseOwnRef(r.Caller.Realm, name)
	for _, qualifier := range r.HTTP.URL.Query()["Qualifier"] {
		if err == nil {
			err = ref.CheckQualifier(qualifier)
		}
	}
	return ref, err
}

type handler = func(context.Context, *awsapi.Request) (shape.Reply, error)

// named returns the handler of an operation that names a function.
func named(handle func(context.Context, *awsapi.Request, store.Ref) (shape.Reply, error)) handler {
	return shapes.On(func(r *awsapi.Request) (store.Ref, error) {
		ref, err := functionOf(r)
		return ref, cmp.Or(err, rejectUnsupported(r.Struct))
	}, handle)
}

// rejectUnsupported accepts empty values of unsupported members, which deployment tools send.
func rejectUnsupported(in shape.Struct) error {
	empty := func(k shape.Kind, v shape.Value) bool { return k != shape.Structure && v.Num == 0 && len(v.Bytes) == 0 }
	if path := shapes.FindUnsupported(in, empty); path != nil {
		return invalid("Runnel does not support %s.", strings.Join(path, "."))
	}
	return nil
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

var lambdaErrors = map[stream.Code]awsapi.Error{
	stream.CodeInvalidArgument: {Code: codeInvalid},
	stream.CodeLimitExceeded:   {Code: codeInvalid},
	stream.CodeNotFound:        {Code: awsapi.CodeResourceNotFound, Status: http.StatusNotFound},
	stream.CodeInUse:           {Code: codeConflict, Status: http.StatusConflict},
	stream.CodeFenced:          {Code: codePrecondition, Status: http.StatusPreconditionFailed},
	stream.CodeOverloaded:      {Code: codeThrottled, Status: http.StatusTooManyRequests},
}

// translateErrors makes op return Lambda's codes and members for the caller's errors.
func translateErrors(op *awsapi.Operation) {
	translate := func(err error) error {
		e, ok := errors.AsType[*stream.Error](err)
		if !ok || lambdaErrors[e.Code].Code == "" {
			return err
		}
		to := lambdaErrors[e.Code]
		if e.Code == stream.CodeLimitExceeded && slices.Contains(op.Errors, codeStorage) {
			to.Code = codeStorage
		}
		to.Message = e.Message
		return to.With(func(o shape.Out) { o.Text("Type", "User") })
	}
	resource, handle, serve := op.Resource, op.Handle, op.Serve
	if resource != nil {
		op.Resource = func(r *awsapi.Request) (string, error) {
			arn, err := resource(r)
			return arn, translate(err)
		}
	}
	if serve != nil {
		op.Serve = func(ctx context.Context, w http.ResponseWriter, r *awsapi.Request) error {
			return translate(serve(ctx, w, r))
		}
		return
	}
	op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		reply, err := handle(ctx, r)
		return reply, translate(err)
	}
}
