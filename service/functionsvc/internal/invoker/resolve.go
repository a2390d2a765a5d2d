package invoker

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// Resolve returns the version that ref names, as it was at most a second ago. The caller must not modify
// it. A function of the operator has an empty definition.
func (v *Invoker) Resolve(ctx context.Context, ref store.Ref) (*store.Function, error) {
	if v.invokesInstalled(ref) {
		return &store.Function{Ref: ref}, nil
	}
	return v.lookup(ctx, ref, true)
}

// route returns the version for one invocation, which a weighted alias chooses at random.
func (v *Invoker) route(ctx context.Context, ref store.Ref, allowStale bool) (*store.Function, error) {
	f, err := v.lookup(ctx, ref, allowStale)
	if err != nil || rand.Float64() >= f.Aliases[ref.Qualifier].Weight {
		return f, err
	}
	canary, err := v.lookup(ctx, ref.At(f.Aliases[ref.Qualifier].Canary), allowStale)
	if notFound(err) {
		return nil, stream.Errorf(stream.CodeUnavailable, "%w; try again", store.ErrCodeReplaced)
	} else if err != nil {
		return nil, err
	}
	routed := *canary
	routed.Ref = ref
	return &routed, nil
}

// Log adds a message of Runnel to the output of a function.
func (v *Invoker) Log(ref store.Ref, requestID, text string) {
	entry := logsink.Entry{ARN: ref.Unqualified().ARN(), RequestID: requestID, Text: text, System: true}
	if f := v.cached(ref).function; f != nil {
		entry.Group, entry.As, entry.Text = f.Logging.Group, f.Bound, logging(f).Message(requestID, text)
	}
	v.cfg.Logs.Write(entry)
}

// Policy returns the resource policy for an ARN of Lambda, as it was at most a second ago. A policy
// only allows, so one that cannot be read counts as absent: callers with rights of their own keep working.
func (v *Invoker) Policy(arn string) (string, error) {
	ref, err := store.ParseRef(stream.Realm{}, arn)
	if err != nil || !v.cfg.Uploads || v.Installed(ref) {
		return "", nil
	}
	const timeout, keepInOutage = 2 * time.Second, time.Minute // the guard keeps access keys as long
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, _ = v.lookup(ctx, ref.Unqualified(), true) // refreshes the cache if it can
	if d := v.cached(ref.Unqualified()); time.Since(d.read) < keepInOutage {
		return d.function.Policy(ref.Qualifier), nil
	}
	return "", nil
}

// Authorize returns an error unless the caller's policies or the function's let the caller invoke it.
func (v *Invoker) Authorize(_ context.Context, caller *auth.Caller, ref store.Ref) error {
	return v.cfg.Guard.Authorize(caller, Action, ref.ARN())
}
