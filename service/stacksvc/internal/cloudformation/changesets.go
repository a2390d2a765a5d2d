package cloudformation

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// The ID in a change set's ARN begins with the ID of its stack, so the ARN alone finds both.
func newChangeSetARN(s *state.Stack, name string) string {
	return awsarn.New("cloudformation", s.Realm, fmt.Sprintf("changeSet/%s/%s-%.12s", name, s.ID, state.NewToken()))
}

func stackOfChangeSet(arn string) string {
	if parts := strings.Split(arn, "/"); len(parts) == 3 {
		return parts[2][:max(0, strings.LastIndex(parts[2], "-"))]
	}
	return ""
}

func (a *api) changeSet(ctx context.Context, r request) (c *state.ChangeSet, err error) {
	if r.stack != nil {
		c, err = a.Store.ChangeSet(ctx, r.stack.ID, r.text("ChangeSetName"))
	} else if r.has("StackName") {
		err = r.absent()
	}
	if c == nil && err == nil {
		err = &awsapi.Error{Code: "ChangeSetNotFound", Status: http.StatusNotFound, Message: "ChangeSet [" + r.text("ChangeSetName") + "] does not exist"}
	}
	return c, err
}

func (a *api) createChangeSet(ctx context.Context, r request) (_ shape.Reply, err error) {
	stack, name, token := r.stack, r.text("ChangeSetName"), r.text("ClientToken")
	reply := func(c *state.ChangeSet) shape.Reply {
		return func(o shape.Out) {
			o.Text("Id", c.ARN)
			o.Text("StackId", stack.ARN())
		}
	}
	if c, _ := a.changeSet(ctx, r); c != nil && token != "" && c.Token == token {
		return reply(c), nil
	}
	switch creates := r.text("ChangeSetType") == "CREATE"; {
	case stack == nil && creates:
		stack, err = r.newStack()
	case stack == nil:
		err = r.absent()
	case !creates:
		err = requireStatus(stack, "updated", updatable...)
	case stack.Status != state.ReviewInProgress:
		err = state.Invalid("Stack [%s] already exists and cannot be created again with the changeSet [%s].", stack.Name, name)
	}
	if err != nil {
		return nil, err
	}
	p, err := a.propose(ctx, r, stack)
	if err != nil {
		return nil, err
	}
	c := &state.ChangeSet{
		ARN: newChangeSetARN(stack, name), Name: name, Description: r.text("Description"), Token: token, CreatedMs: a.env.Now().UnixMilli(),
		Role: p.role, OnFailure: r.onFailure(), Version: p.version, Changes: p.changes, Empty: p.empty,
	}
	_, err = a.Store.Change(ctx, stack, func(t *state.Txn) error {
		if t.Status == "" {
			t.SetStatus(state.ReviewInProgress, "User Initiated")
		}
		return cmp.Or(unchanged(t, stack), t.AddChangeSet(c, p.definition))
	})
	return reply(c), err
}

func (a *api) executeChangeSet(ctx context.Context, r request) (shape.Reply, error) {
	if _, err := a.changeSet(ctx, r); err != nil || r.repeats() {
		return shapes.Empty(err)
	}
	return shapes.Empty(a.Store.Start(ctx, r.stack, func(t *state.Txn) error {
		c, err := a.changeSet(ctx, r) // again, because only now would its deletion fail the transaction
		if err != nil {
			return err
		}
		if status := executionStatus(t.Stack, c); status != "AVAILABLE" {
			return &awsapi.Error{Code: "InvalidChangeSetStatus", Message: "ChangeSet [" + c.ARN + "] cannot be executed in its current execution status of [" + status + "]"}
		}
		status, op := state.UpdateInProgress, r.newOperation(c.Role)
		if t.Status == state.ReviewInProgress {
			status = state.CreateInProgress
		}
		t.Role, op.ChangeSet, op.OnFailure = c.Role, c.ARN, cmp.Or(op.OnFailure, c.OnFailure)
		return t.Begin(status, op, &c.Version)
	}))
}

func executionStatus(s *state.Stack, c *state.ChangeSet) string {
	switch {
	case c.Empty:
		return "UNAVAILABLE"
	case s.Operation.ChangeSet != c.ARN:
		return "AVAILABLE"
	case s.Busy():
		return "EXECUTE_IN_PROGRESS"
	case s.Operation.Failure != "":
		return "EXECUTE_FAILED"
	}
	return "EXECUTE_COMPLETE"
}

func (a *api) deleteChangeSet(ctx context.Context, r request) (shape.Reply, error) {
	_, err := a.Store.Change(ctx, r.stack, func(t *state.Txn) error {
		c, err := a.Store.ChangeSet(ctx, t.ID, r.text("ChangeSetName"))
		if c != nil {
			t.DeleteChangeSet(c)
		}
		return err
	})
	return shapes.Empty(err)
}

func writeChangeSet(o shape.Out, s *state.Stack, c *state.ChangeSet) {
	o.Text("ChangeSetId", c.ARN)
	o.Text("ChangeSetName", c.Name)
	o.Text("StackId", s.ARN())
	o.Text("StackName", s.Name)
	shapes.WriteText(o, "Description", c.Description)
	o.Time("CreationTime", c.CreatedMs)
	o.Text("ExecutionStatus", executionStatus(s, c))
	o.Bool("IncludeNestedStacks", false)
	if c.Empty { // tools recognize this text
		o.Text("Status", "FAILED")
		o.Text("StatusReason", "The submitted information didn't contain changes. Submit different information to create a change set.")
	} else {
		o.Text("Status", state.CreateComplete)
	}
}

func (a *api) listChangeSets(ctx context.Context, r request) (shape.Reply, error) {
	all, err := a.Store.ChangeSets(ctx, r.stack.ID)
	all = slices.DeleteFunc(all, func(c *state.ChangeSet) bool { return c.ARN == r.stack.Operation.ChangeSet })
	return func(o shape.Out) {
		shapes.WriteList(o, "Summaries", all, func(o shape.Out, c *state.ChangeSet) { writeChangeSet(o, r.stack, c) })
	}, err
}

func (a *api) describeChangeSet(ctx context.Context, r request) (shape.Reply, error) {
	c, err := a.changeSet(ctx, r)
	return func(o shape.Out) {
		writeChangeSet(o, r.stack, c)
		writeVersion(o, c.Version)
		shapes.WriteList(o, "Changes", c.Changes, func(o shape.Out, change plan.Change) {
			o.Text("Type", "Resource")
			o.Struct("ResourceChange", func(o shape.Out) { writeChange(o, change) })
		})
	}, err
}

func writeChange(o shape.Out, c plan.Change) {
	o.Text("Action", c.Action)
	o.Text("LogicalResourceId", c.LogicalID)
	shapes.WriteText(o, "PhysicalResourceId", c.PhysicalID)
	o.Text("ResourceType", c.Type)
	shapes.WriteText(o, "Replacement", c.Replacement)
	var scope []string
	shapes.WriteList(o, "Details", c.Details, func(o shape.Out, d plan.Detail) {
		recreation, evaluation := "Never", "Static"
		if d.Replaces {
			recreation = "Always"
		}
		if d.Dynamic {
			evaluation = "Dynamic"
		}
		scope = append(scope, d.Attribute)
		o.Text("Evaluation", evaluation)
		o.Struct("Target", func(o shape.Out) {
			o.Text("Attribute", d.Attribute)
			shapes.WriteText(o, "Name", d.Name)
			o.Text("RequiresRecreation", recreation)
		})
	})
	o.Texts("Scope", slices.Compact(scope)...)
}
