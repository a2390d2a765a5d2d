// Package engine carries out the operations of stacks.
//
// An operation is a function of stored state. The stack's status says which phase runs, and each resource's
// status says which call was begun. Both are stored before the work that they announce, so a worker on any
// node continues where another was killed. Any error of the store ends the worker as a kill would.
// docs/internals/design/stacks.md has the reasons.
package engine

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// Limits on concurrent work, which keep deployments from competing with streams.
const (
	maxOperations = 8 // of root stacks, on one node
	maxCalls      = 8 // for the resources of one stack
)

// Engine is safe for concurrent use.
type Engine struct {
	Store *state.Store

	env             *service.Env
	kinds           func() map[string]*provider.Type
	skipUnsupported bool
	operations      chan struct{}
}

// New returns an engine. It calls resourceTypes once, when it first needs a type.
func New(env *service.Env, resourceTypes func() map[string]*provider.Type, skipUnsupported bool) *Engine {
	return &Engine{
		Store: state.New(env), env: env, kinds: sync.OnceValue(resourceTypes), skipUnsupported: skipUnsupported,
		operations: make(chan struct{}, maxOperations),
	}
}

// Planner returns a planner that reads templates and parameters with the rights of a caller.
func (e *Engine) Planner(caller *auth.Caller) plan.Planner {
	return plan.Planner{
		Types: e.kinds(), Source: source{e.env.AWS.As(supervise.Stacks, caller)}, SkipUnsupported: e.skipUnsupported,
		Cluster: restorehold.Cluster(e.env), Unkept: e.env.Unkept,
	}
}

// Run carries out the operations that belong to this node until ctx ends.
func (e *Engine) Run(ctx context.Context) {
	jobs.Run(ctx, jobs.Each(jobs.Owner{KV: e.env.KV, Service: supervise.Stacks}, e.Store.Work.Watch, func(w *state.Work) *jobs.Job {
		if w.Cluster != restorehold.Cluster(e.env) {
			return nil
		}
		return &jobs.Job{
			ID: w.StackID, Version: w.Version, Partition: state.Partition, Run: func(ctx context.Context) error { return e.work(ctx, w) },
			Logger: e.env.Logger.With("stack", w.Name), Warning: "cannot continue the operation of a stack; will retry",
		}
	}))
}

func (e *Engine) work(ctx context.Context, w *state.Work) error {
	select {
	case e.operations <- struct{}{}:
		defer func() { <-e.operations }()
	case <-ctx.Done():
		return ctx.Err()
	}
	stack, err := e.Store.Get(ctx, w.Realm, w.StackID)
	if err == nil && stack != nil && stack.Busy() {
		err = e.advanceRoot(ctx, stack)
	}
	if err != nil {
		return err
	}
	return e.Store.Finish(ctx, w)
}

func (e *Engine) advanceRoot(ctx context.Context, stack *state.Stack) error {
	release, err := e.reserveOperation(ctx, stack)
	if err != nil {
		return err
	}
	defer release()
	_, err = e.advance(ctx, stack, true, new(atomic.Int64))
	return err
}

// Identity returns what a template can know of its stack.
func Identity(s *state.Stack) plan.Stack {
	return plan.Stack{Realm: s.Realm, Name: s.Name, ARN: s.ARN()}
}
