package awsapi

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/invocation"
)

// PutContext returns the context for the one call of Broker.Put that stores the request's records. If the request is
// an AWS SDK's retry, that call stores only the records that earlier attempts have not stored.
func (r *Request) PutContext(ctx context.Context) context.Context {
	a, ok := invocation.Parse(r.header)
	if !ok {
		return ctx
	}
	a.Principal = r.Caller.ARN()
	return invocation.WithAttempt(ctx, &a)
}
