package grpcapi

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/stream"
)

// Rule says who may call a method. Allow, AllowStream and ForOperators create rules; the zero
// value is not a rule.
type Rule struct {
	rule

	// each returns the resource of one message of a streaming call. It is nil for unary methods,
	// and for the streaming methods of RecordService, whose handlers call allow themselves.
	each      func(ctx context.Context, msg any) (string, error)
	builtin   bool // the request may be a delivery stream's, which needs further rights
	unaudited bool
	byRequest bool                          // see WithActions
	adjust    func(c *auth.Caller, req any) // may be nil

	responseBytes int // see Bounded; 0 if responses are not counted
}

// Rules maps full method names, such as /runnel.v1.SchemaService/GetSchema, to their rules.
type Rules map[string]Rule

// Allow returns the rule of a unary method: in strict mode, the caller's policies must allow all
// the actions on the resource that the request names. A resource is an ARN, or "*" for the
// caller's whole account. An error from resource rejects the call.
func Allow[Req any](resource func(context.Context, Req) (string, error), action string, more ...string) Rule {
	of := typed(resource)
	about := func(ctx context.Context, _ *gate, req any) (string, error) {
		arn, err := of(ctx, req)
		if err == nil && arn == "" {
			err = errNoResource
		}
		return arn, err
	}
	return Rule{rule: rule{permitted, always("", append([]string{action}, more...)), about}}
}

// AllowStream is Allow for a streaming method. Every message from the caller is authorized before
// the handler receives it, and the handler can send nothing before the first. After the first
// message, resource may return "" for one that names no resource. The call's context ends when
// the caller loses one of the rights that it has used.
func AllowStream[Req any](resource func(context.Context, Req) (string, error), action string, more ...string) Rule {
	return Rule{rule: rule{permitted, always("", append([]string{action}, more...)), nil}, each: typed(resource)}
}

// ForOperators returns the rule of a unary method that manages the cluster. In every mode the caller
// must be on the node's machine, or have an operator certificate, or in strict mode have a key that
// may do the action on the cluster.
func ForOperators(action string) Rule {
	return Rule{rule: rule{operators, always("", []string{action}), theCluster}}
}

// ForOperatorsStream is ForOperators for a streaming method. home is the cluster's own realm.
func ForOperatorsStream(home stream.Realm, action string) Rule {
	cluster := func(context.Context, any) (string, error) { return awsarn.New("runnel", home, "cluster"), nil }
	return Rule{rule: rule{operators, always("", []string{action}), nil}, each: cluster}
}

// Unaudited returns r for a data-plane method, whose calls are too many for the audit log.
func (r Rule) Unaudited() Rule {
	r.unaudited = true
	return r
}

// WithCaller returns r with a function that adjusts what policies see of the caller, such as the
// region. It runs in strict mode only, after the resource function has accepted the request.
// r must come from Allow.
func (r Rule) WithCaller(adjust func(c *auth.Caller, req any)) Rule {
	r.adjust = adjust
	return r
}

// WithAction returns r for a unary method whose action depends on the request, which may be nil.
func (r Rule) WithAction(action func(req any) string) Rule {
	r.actions = func(req any) []string { return []string{action(req)} }
	return r
}

// WithActions returns r for a streaming method whose actions depend on its first message. The function gets nil for
// a call that is rejected before that message. The handler must not change the message.
func (r Rule) WithActions(actions func(req any) []string) Rule {
	r.actions, r.byRequest = actions, true
	return r
}

var errNoResource = stream.Errorf(stream.CodeInvalidArgument, "the request names no resource")

func typed[Req any](resource func(context.Context, Req) (string, error)) func(context.Context, any) (string, error) {
	return func(ctx context.Context, msg any) (string, error) {
		req, ok := msg.(Req)
		if !ok {
			return "", stream.Errorf(stream.CodeAccessDenied, "access denied: the method's authorization rule is for %T, not for %T", req, msg)
		}
		return resource(ctx, req)
	}
}

// BuiltinRules returns the rules of all services that this package implements. home is the realm
// of plain names.
func BuiltinRules(home stream.Realm) Rules {
	all := make(Rules, len(rules))
	for method, r := range rules {
		all[method] = Rule{rule: r, builtin: true}
	}
	maps.Copy(all, SchemaRules(home))
	return all
}

// For returns the rules of the methods of one service. It fails if a method has no rule, or a rule
// for another kind of method.
func (rs Rules) For(desc *grpc.ServiceDesc) (Rules, error) {
	picked := Rules{}
	var errs []error
	pick := func(name string, streaming bool) {
		method := "/" + desc.ServiceName + "/" + name
		switch r := rs[method]; {
		case r.actions == nil:
			errs = append(errs, fmt.Errorf("gRPC method %s has no access rule", method))
		case streaming && r.about != nil:
			errs = append(errs, fmt.Errorf("gRPC method %s is streaming, so its access rule must come from AllowStream", method))
		case !streaming && r.about == nil:
			errs = append(errs, fmt.Errorf("gRPC method %s is unary, so its access rule must come from Allow or ForOperators", method))
		default:
			picked[method] = r
		}
	}
	for _, m := range desc.Methods {
		pick(m.MethodName, false)
	}
	for _, s := range desc.Streams {
		pick(s.StreamName, true)
	}
	return picked, errors.Join(errs...)
}

// Caller returns the verified sender of the call that ctx belongs to. It returns false if policies
// do not apply to the call: the node is not in strict mode, or the caller is an operator.
func Caller(ctx context.Context) (auth.Caller, bool) {
	if c, ok := ctx.Value(callKey{}).(*call); ok && c.decided {
		return c.caller, true
	}
	return auth.Caller{}, false
}

// Signer is like Caller, but also returns the valid key with which an operator has signed the call.
func Signer(ctx context.Context) (auth.Caller, bool) {
	c, ok := ctx.Value(callKey{}).(*call)
	if !ok || !c.operates || !c.gate.cfg.Guard.Decides() {
		return Caller(ctx)
	}
	caller := c.caller
	method, _ := grpc.Method(ctx)
	if c.gate.authenticate(ctx, &caller, method) != nil {
		return auth.Caller{}, false
	}
	return caller, true
}

// AuditAs sets the resource that the audit log shows for the unary call that ctx belongs to.
func AuditAs(ctx context.Context, resource string) { note(ctx, resource) }

// Authorize returns an error unless the sender of the call that ctx belongs to may do an action on
// a resource. Handlers call it for rights that depend on stored state.
func Authorize(ctx context.Context, action, resource string) error {
	if c, ok := ctx.Value(callKey{}).(*call); ok && c.decided {
		return refusal(c.guard.Authorize(&c.caller, action, resource))
	}
	return nil
}
