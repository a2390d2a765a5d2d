package cloudformation

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// updatable are the statuses in which a stack accepts another version.
var updatable = []string{state.CreateComplete, state.UpdateComplete, state.UpdateRollbackComplete, state.CreateFailed, state.UpdateFailed}

// requireStatus also rejects a nested stack, whose phases only its parent may drive.
func requireStatus(s *state.Stack, verb string, allowed ...string) error {
	switch {
	case s.ParentARN != "":
		return state.Invalid("Stack:%s is nested and can be %s only through its root stack %s.", s.ARN(), verb, s.RootARN)
	case !slices.Contains(allowed, s.Status):
		return state.Invalid("Stack:%s is in %s state and can not be %s.", s.ARN(), s.Status, verb)
	}
	return nil
}

// unchanged fails if another operation has run since the request read the stack, its role and its parameters.
func unchanged(t *state.Txn, read *state.Stack) error {
	if t.Operation.ID != read.Operation.ID {
		return state.Invalid("Stack:%s is in %s state, because another request has just changed it. Try again.", t.ARN(), t.Status)
	}
	return nil
}

func stackID(s *state.Stack) shape.Reply { return func(o shape.Out) { o.Text("StackId", s.ARN()) } }

func (a *api) createStack(ctx context.Context, r request) (shape.Reply, error) {
	if r.repeats() {
		return stackID(r.stack), nil
	}
	stack, err := r.newStack()
	if err != nil {
		return nil, err
	}
	p, err := a.propose(ctx, r, stack)
	if err != nil {
		return nil, err
	}
	op := r.newOperation(p.role)
	stack.TimeoutMinutes, stack.Role = r.Int("TimeoutInMinutes", 0), p.role
	return stackID(stack), a.Store.Start(ctx, stack, func(t *state.Txn) error {
		return cmp.Or(t.PutDefinition(p.version, p.definition), t.Begin(state.CreateInProgress, op, &p.version))
	})
}

func (a *api) updateStack(ctx context.Context, r request) (shape.Reply, error) {
	if r.repeats() {
		return stackID(r.stack), nil
	}
	if err := requireStatus(r.stack, "updated", updatable...); err != nil {
		return nil, err
	}
	p, err := a.propose(ctx, r, r.stack)
	if err != nil {
		return nil, err
	}
	if p.empty {
		return nil, state.Invalid("No updates are to be performed.")
	}
	return stackID(r.stack), a.Store.Start(ctx, r.stack, func(t *state.Txn) error {
		t.Role = p.role
		return cmp.Or(unchanged(t, r.stack), t.PutDefinition(p.version, p.definition), t.Begin(state.UpdateInProgress, r.newOperation(p.role), &p.version))
	})
}

// restart begins an operation that needs no new version. next returns its first status.
func (a *api) restart(ctx context.Context, r request, next func(*state.Txn) (string, error)) error {
	if r.repeats() {
		return nil
	}
	role, err := a.role(ctx, r, r.stack)
	if err != nil {
		return err
	}
	op := r.newOperation(role)
	if err := a.checkLogicalIDs(ctx, r.stack.ID, "", op.Skip); err != nil {
		return err
	}
	return a.Store.Start(ctx, r.stack, func(t *state.Txn) error {
		status, err := next(t)
		if err = cmp.Or(err, unchanged(t, r.stack)); err != nil {
			return err
		}
		t.Role = role
		return t.Begin(status, op, nil)
	})
}

// takeOver continues a paused operation with the request's rights, and reports whether there was one.
func (a *api) takeOver(ctx context.Context, r request) (bool, error) {
	if paused, err := a.Store.Paused(ctx, r.stack); !paused || r.stack.TakenOverBy() != r.operation {
		return false, err
	}
	role, err := a.role(ctx, r, r.stack)
	op := r.newOperation(role)
	if err = cmp.Or(err, a.checkLogicalIDs(ctx, r.stack.ID, "", op.Skip)); err != nil {
		return true, err
	}
	return true, a.Store.Start(ctx, r.stack, func(t *state.Txn) error {
		t.Role, t.Operation.Principal = role, op.Principal
		t.Operation.Skip, t.Operation.Force = append(t.Operation.Skip, op.Skip...), t.Operation.Force || op.Force
		return unchanged(t, r.stack)
	})
}

// checkLogicalIDs keeps a typing error from deleting the resource that was to be retained. prefix is the
// path to a nested stack.
func (a *api) checkLogicalIDs(ctx context.Context, stackID, prefix string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	if len(strings.Join(ids, ",")) > 32<<10 {
		return state.Invalid("The list of logical IDs exceeds 32 KiB.")
	}
	all, err := a.Store.Instances(ctx, stackID)
	if err != nil {
		return err
	}
	inner := map[int][]string{}
	for _, id := range ids {
		first, rest, nested := strings.Cut(id, ".")
		at := slices.IndexFunc(all, func(i *state.Instance) bool {
			return i.LogicalID == first || nested && strings.Contains(i.Ref, ":stack/"+first+"/")
		})
		if at < 0 {
			return state.Invalid("The stack has no resource %.255s.", prefix+id)
		}
		if nested {
			inner[at] = append(inner[at], rest)
		}
	}
	for at, i := range all {
		err = cmp.Or(err, a.checkLogicalIDs(ctx, i.NestedID(), prefix+i.LogicalID+".", inner[at]))
	}
	return err
}

func (a *api) deleteStack(ctx context.Context, r request) (shape.Reply, error) {
	if r.stack == nil || r.stack.Status == state.DeleteComplete {
		return shapes.Empty(nil)
	}
	if r.stack.Status == state.DeleteInProgress {
		_, err := a.takeOver(ctx, r)
		return shapes.Empty(err)
	}
	return shapes.Empty(a.restart(ctx, r, func(t *state.Txn) (string, error) {
		if t.Protected {
			return "", state.Invalid("Stack [%s] cannot be deleted while TerminationProtection is enabled", t.Name)
		}
		allowed := slices.Concat(updatable, []string{
			state.ReviewInProgress, state.CreateInProgress, state.RollbackInProgress, state.RollbackComplete, state.RollbackFailed,
			state.UpdateRollbackFailed, state.DeleteFailed,
		})
		return state.DeleteInProgress, cmp.Or(requireStatus(t.Stack, "deleted", allowed...), t.Publish(nil))
	}))
}

func (a *api) rollbackStack(ctx context.Context, r request) (shape.Reply, error) {
	return stackID(r.stack), a.restart(ctx, r, func(t *state.Txn) (string, error) {
		status := state.UpdateRollbackInProgress
		if t.Stable == nil {
			status = state.RollbackInProgress
		}
		return status, requireStatus(t.Stack, "rolled back", state.CreateFailed, state.UpdateFailed)
	})
}

func (a *api) continueRollback(ctx context.Context, r request) (shape.Reply, error) {
	if paused, err := a.takeOver(ctx, r); paused || err != nil {
		return shapes.Empty(err)
	}
	return shapes.Empty(a.restart(ctx, r, func(t *state.Txn) (string, error) {
		return state.UpdateRollbackInProgress, requireStatus(t.Stack, "rolled back", state.UpdateRollbackFailed)
	}))
}

// cancelUpdate lets the calls in progress finish. The worker then rolls back, as after a failure.
func (a *api) cancelUpdate(ctx context.Context, r request) (shape.Reply, error) {
	_, err := a.Store.Change(ctx, r.stack, func(t *state.Txn) error {
		t.Operation.Failure, t.Operation.OnFailure = cmp.Or(t.Operation.Failure, "The update was cancelled."), ""
		return requireStatus(t.Stack, "cancelled", state.UpdateInProgress)
	})
	if err == nil {
		_, err = a.takeOver(ctx, r)
	}
	return shapes.Empty(err)
}

func (a *api) protect(ctx context.Context, r request) (shape.Reply, error) {
	_, err := a.Store.Change(ctx, r.stack, func(t *state.Txn) error {
		t.Protected = r.flag("EnableTerminationProtection")
		if t.ParentARN != "" || t.Status == state.DeleteInProgress || t.Status == state.DeleteComplete {
			return requireStatus(t.Stack, "protected")
		}
		return nil
	})
	return stackID(r.stack), err
}
