package grpcapi

import (
	"context"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

// InRegion returns r with a function that gives the region that policies see for a call. r must come
// from AllowStream, and the function sees the first message only. Unary methods use WithCaller.
func (r Rule) InRegion(region func(req any) string) Rule {
	r.adjust = func(c *auth.Caller, req any) { c.Region = region(req) }
	return r
}

// AuthorizeAsOwner is Authorize with auth.Caller.AsOwner, so the handler must check who owns a
// resource whose ARN names no account.
func AuthorizeAsOwner(ctx context.Context, action, resource string) error {
	if c, ok := ctx.Value(callKey{}).(*call); ok && c.decided {
		return refusal(c.guard.Authorize(new(c.caller.AsOwner()), action, resource))
	}
	return nil
}

// AuditRead logs that a call from the web console reads a resource that the method's rule does not
// name, such as the source of a SQL query. err is the outcome of authorizing the read, and is returned.
func AuditRead(ctx context.Context, action, resource string, err error) error {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		entry := auth.Call{Action: action, Resource: resource}
		if err != nil {
			entry.Code = stream.CodeOf(err).String()
		}
		c.gate.audit(&Rule{unaudited: true}, &c.caller, entry)
	}
	return err
}
