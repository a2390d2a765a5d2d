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
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/lib/origin"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/invoker"
	"github.com/runnel-io/runnel/service/functionsvc/internal/mapping"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/lake"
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

	Events Events
	// More has further operations. By default, their resource is the function that they name.
	More []awsapi.Operation

	spooled chan struct{} // a semaphore
}

// Events accepts asynchronous invocations.
type Events interface {
	Enqueue(ctx context.Context, ref store.Ref, requestID string, payload []byte) error
}

// Service returns the operations on functions, layers, event source mappings and their tags.
func (a *API) Service() awsapi.Service {
	a.spooled = make(chan struct{}, maxSpooled)
	all := slices.Concat(a.changes(), a.reads(), []awsapi.Operation{a.invokeOperation()}, a.concurrency(),
		a.versions(), a.aliases(), a.permissions(), a.layers(), a.More, a.tags())
	for i := range all {
		op := &all[i]
		op.BindURI = true
		if op.TooLarge == errUploadTooLarge {
			op.Shrink = a.shrink
		}
		if op.Resource == nil {
			op.Resource = func(r *awsapi.Request) (string, error) {
				ref, err := FunctionOf(r)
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

// FunctionOf returns the function, version or alias that a request names in the caller's account and region.
func FunctionOf(r *awsapi.Request) (store.Ref, error) {
	ref, err := anyFunctionOf(r)
	if err == nil {
		err = store.CheckRealm(r.Caller.Realm, ref.Realm)
	}
	return ref, err
}

func anyFunctionOf(r *awsapi.Request) (store.Ref, error) {
	name := r.HTTP.PathValue("FunctionName")
	if name == "" {
		name = r.Text("FunctionName")
	}
	ref, err := store.ParseRef(r.Caller.Realm, name)
	switch qualifiers := r.HTTP.URL.Query()["Qualifier"]; {
	case err != nil || strings.Join(qualifiers, "") == "":
		return ref, err
	case len(qualifiers) > 1, (ref.Qualifier != "" || strings.HasSuffix(name, latestSuffix)) && ref != ref.At(qualifiers[0]):
		return ref, invalid("The request names more than one qualifier.")
	default:
		return store.ParseRef(ref.Realm, ref.Name+":"+qualifiers[0])
	}
}

type handler = func(context.Context, *awsapi.Request) (shape.Reply, error)

// named returns the handler of an operation that names a function.
func named(handle func(context.Context, *awsapi.Request, store.Ref) (shape.Reply, error)) handler {
	return shapes.On(func(r *awsapi.Request) (store.Ref, error) {
		ref, err := FunctionOf(r)
		switch {
		case err != nil:
		case !takes(r, "Qualifier"): // or a right on an alias would extend to the function
			err = ref.CheckUnqualified()
		case r.Has("Qualifier") && !r.HTTP.URL.Query().Has("Qualifier"):
			err = invalid("Qualifier must be a query parameter.")
		}
		return ref, cmp.Or(err, rejectUnsupported(r.Struct))
	}, handle)
}

// takes reports whether the operation of a request has a member.
func takes(r *awsapi.Request, member string) bool {
	return slices.ContainsFunc(r.Shape.Members, func(m shape.Member) bool { return m.Name == member })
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
