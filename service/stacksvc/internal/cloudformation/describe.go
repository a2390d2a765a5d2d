package cloudformation

import (
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
	"github.com/runnel-io/runnel/service/stacksvc/internal/template"
)

func writeSummary(o shape.Out, s *state.Stack) {
	o.Text("StackId", s.ARN())
	o.Text("StackName", s.Name)
	o.Text("StackStatus", s.Status)
	shapes.WriteText(o, "StackStatusReason", s.Reason)
	shapes.WriteText(o, "ParentId", s.ParentARN)
	shapes.WriteText(o, "RootId", s.RootARN)
	o.Time("CreationTime", s.CreatedMs)
	if s.UpdatedMs != 0 {
		o.Time("LastUpdatedTime", s.UpdatedMs)
	}
	if s.Status == state.DeleteComplete {
		o.Time("DeletionTime", s.LastEventMs)
	}
}

func writeVersion(o shape.Out, v state.Version) {
	shapes.WriteList(o, "Parameters", template.Keys(v.Parameters), func(o shape.Out, name string) {
		o.Text("ParameterKey", name)
		o.Text("ParameterValue", v.Parameters[name].Value)
		if resolved := v.Parameters[name].Resolved; resolved != nil {
			o.Text("ResolvedValue", *resolved)
		}
	})
	shapes.WriteTags(o, v.Tags)
	o.Texts("Capabilities", v.Capabilities...)
	o.Texts("NotificationARNs")
}

func writeStack(o shape.Out, s *state.Stack) {
	writeSummary(o, s)
	writeVersion(o, s.Current)
	shapes.WriteText(o, "Description", s.Current.Description)
	shapes.WriteText(o, "ChangeSetId", s.Operation.ChangeSet)
	shapes.WriteText(o, "RoleARN", s.Role.ARN)
	o.Bool("DisableRollback", s.Operation.OnFailure == state.DoNothing && s.ParentARN == "")
	o.Bool("EnableTerminationProtection", s.Protected)
	if s.TimeoutMinutes != 0 {
		o.Int("TimeoutInMinutes", s.TimeoutMinutes)
	}
	if len(s.Current.Outputs) == 0 {
		return
	}
	shapes.WriteList(o, "Outputs", s.Current.Outputs, func(o shape.Out, output state.Output) {
		o.Text("OutputKey", output.Key)
		o.Text("OutputValue", output.Value)
		shapes.WriteText(o, "Description", output.Description)
		shapes.WriteText(o, "ExportName", output.Export)
	})
}

func (a *api) describeStacks(ctx context.Context, r request) (_ shape.Reply, err error) {
	page, next := []*state.Stack{r.stack}, ""
	if r.text("StackName") == "" {
		page, next, err = a.Store.List(ctx, r.Caller.Realm, r.text("NextToken"))
		page = slices.DeleteFunc(page, func(s *state.Stack) bool {
			// A policy that denies one stack must also keep its parameters and outputs out of the list.
			return s.Status == state.DeleteComplete || a.env.Guard.Authorize(&r.Caller, "cloudformation:DescribeStacks", s.ARN()) != nil
		})
	} else if r.stack == nil {
		err = r.absent()
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "Stacks", page, writeStack)
		shapes.WriteText(o, "NextToken", next)
	}, err
}

func (a *api) listStacks(ctx context.Context, r request) (shape.Reply, error) {
	page, next, err := a.Store.List(ctx, r.Caller.Realm, r.text("NextToken"))
	if wanted := r.texts("StackStatusFilter"); len(wanted) > 0 {
		page = slices.DeleteFunc(page, func(s *state.Stack) bool { return !slices.Contains(wanted, s.Status) })
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "StackSummaries", page, func(o shape.Out, s *state.Stack) {
			writeSummary(o, s)
			shapes.WriteText(o, "TemplateDescription", s.Current.Description)
		})
		shapes.WriteText(o, "NextToken", next)
	}, err
}

// writeEvent writes the members that events and resources share.
func writeEvent(o shape.Out, s *state.Stack, e *state.Event) {
	o.Text("StackId", s.ARN())
	o.Text("StackName", s.Name)
	o.Text("LogicalResourceId", e.LogicalID)
	o.Text("PhysicalResourceId", e.PhysicalID)
	o.Text("ResourceType", e.Type)
	o.Text("ResourceStatus", e.Status)
	shapes.WriteText(o, "ResourceStatusReason", e.Reason)
	o.Time("Timestamp", e.TimeMs)
}

func (a *api) describeEvents(ctx context.Context, r request) (shape.Reply, error) {
	page, next, err := a.Store.Events(ctx, r.stack.ID, r.text("NextToken"))
	return func(o shape.Out) {
		shapes.WriteList(o, "StackEvents", page, func(o shape.Out, e *state.Event) {
			o.Text("EventId", fmt.Sprintf("%s-%d", r.stack.ID, e.TimeMs))
			writeEvent(o, r.stack, e)
			shapes.WriteText(o, "ClientRequestToken", e.Token)
		})
		shapes.WriteText(o, "NextToken", next)
	}, err
}

// resources returns the resources that a request selects. The ones that could not be deleted come last.
func (a *api) resources(ctx context.Context, r request) ([]*state.Instance, error) {
	all, err := a.Store.Instances(ctx, r.stack.ID)
	var current, left []*state.Instance
	for _, i := range all {
		// The reply outlives the reservation of the properties' memory. Masking needs them, so it comes first.
		i.Ref = i.PhysicalID()
		i.Properties, i.From, i.Stable = nil, nil, nil
		switch id := r.text("LogicalResourceId"); {
		case id != "" && id != i.LogicalID:
		case i.IsCurrent():
			current = append(current, i)
		case i.Obsolete:
			left = append(left, i)
		}
	}
	return append(current, left...), err
}

func (r request) writeResource(o shape.Out, i *state.Instance) {
	writeEvent(o, r.stack, &state.Event{
		TimeMs: i.UpdatedMs, LogicalID: i.LogicalID, PhysicalID: i.PhysicalID(), Type: i.Step.Type, Status: i.Status, Reason: i.Reason,
	})
	o.Time("LastUpdatedTimestamp", i.UpdatedMs)
}

func (a *api) listResources(member string) handler {
	return func(ctx context.Context, r request) (shape.Reply, error) {
		all, err := a.resources(ctx, r)
		return func(o shape.Out) { shapes.WriteList(o, member, all, r.writeResource) }, err
	}
}

func (a *api) describeResource(ctx context.Context, r request) (shape.Reply, error) {
	all, err := a.resources(ctx, r)
	if id := r.text("LogicalResourceId"); err == nil && (len(all) == 0 || id == "") {
		err = state.Invalid("Resource %.255s does not exist for stack %s", id, r.text("StackName"))
	}
	return func(o shape.Out) { o.Struct("StackResourceDetail", func(o shape.Out) { r.writeResource(o, all[0]) }) }, err
}

func (a *api) listExports(ctx context.Context, r request) (shape.Reply, error) {
	page, next, err := a.Store.Exports(ctx, r.Caller.Realm, r.text("NextToken"))
	return func(o shape.Out) {
		shapes.WriteList(o, "Exports", page, func(o shape.Out, e *state.Export) {
			o.Text("Name", e.Name)
			o.Text("Value", e.Value)
			o.Text("ExportingStackId", e.StackARN)
		})
		shapes.WriteText(o, "NextToken", next)
	}, err
}

func (a *api) listImports(ctx context.Context, r request) (shape.Reply, error) {
	e, err := a.Store.Export(ctx, r.Caller.Realm, r.text("ExportName"))
	if err == nil && (e == nil || len(e.Importers) == 0) {
		err = state.Invalid("Export '%.255s' is not imported by any stack.", r.text("ExportName"))
	}
	return func(o shape.Out) { o.Texts("Imports", e.Importers...) }, err
}
