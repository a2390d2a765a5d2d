package lambda

import (
	"context"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const concurrencyMember = "ReservedConcurrentExecutions"

func (a *API) concurrency() []awsapi.Operation {
	const path = "/functions/{FunctionName}/concurrency"
	return []awsapi.Operation{
		{
			Name: "PutFunctionConcurrency", Route: "PUT /2017-10-31" + path, Errors: []string{codeNotFound},
			Doc:   "Limits a function's concurrent invocations. A limit of 0 throttles all of them.",
			Notes: []string{"The limit applies to each node separately, and reserves no capacity."},
			Input: structure("PutFunctionConcurrencyRequest", byName, members{{Name: concurrencyMember, Shape: shapes.Integer(0, shape.NoMax), Required: true}}),
			Handle: named(func(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
				limit := optionalInt(r.Struct, concurrencyMember)
				return reservedConcurrency(limit), a.Control.SetConcurrency(ctx, ref, limit)
			}),
		},
		a.read("GetFunctionConcurrency", "/2019-09-30"+path, "Returns a function's concurrency limit, if it has one.", byName,
			func(_ *awsapi.Request, f *store.Function) shape.Reply { return reservedConcurrency(f.Concurrency) }),
		{
			Name: "DeleteFunctionConcurrency", Route: "DELETE /2017-10-31" + path, Status: http.StatusNoContent, Errors: []string{codeNotFound},
			Doc: "Removes a function's concurrency limit.", Input: structure("DeleteFunctionConcurrencyRequest", byName),
			Handle: named(func(ctx context.Context, _ *awsapi.Request, ref store.Ref) (shape.Reply, error) {
				return nil, a.Control.SetConcurrency(ctx, ref, nil)
			}),
		},
	}
}

func reservedConcurrency(limit *int) shape.Reply {
	return func(o shape.Out) {
		if limit != nil {
			o.Int(concurrencyMember, int64(*limit))
		}
	}
}
