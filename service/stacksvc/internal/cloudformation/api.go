// Package cloudformation serves the CloudFormation API. A request only checks and stores what is to be
// done; package engine does it.
package cloudformation

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/stacksvc/internal/document"
	"github.com/runnel-io/runnel/service/stacksvc/internal/engine"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen cloudformation CreateStack UpdateStack DeleteStack CancelUpdateStack RollbackStack ContinueUpdateRollback UpdateTerminationProtection CreateChangeSet DescribeChangeSet ExecuteChangeSet DeleteChangeSet ListChangeSets DescribeStacks ListStacks DescribeStackEvents DescribeStackResource DescribeStackResources ListStackResources GetTemplate GetTemplateSummary ValidateTemplate ListExports ListImports GetStackPolicy

type api struct {
	*engine.Engine
	env *service.Env
}

// request is a request with the stack that it names. stack is nil if it names none, or one that does not exist.
type request struct {
	*awsapi.Request
	operation string
	stack     *state.Stack
	fetched   []byte // the object at TemplateURL, once it has been read
}

type handler func(context.Context, request) (shape.Reply, error)

// API returns the operations.
func API(env *service.Env, e *engine.Engine) awsapi.Service {
	a := &api{e, env}
	return awsapi.Service{
		Protocol: awsapi.Query, SigningName: "cloudformation", Version: "2010-05-15", Unsigned: true,
		Namespace: "http://cloudformation.amazonaws.com/doc/2010-05-15/",
		Operations: []awsapi.Operation{
			a.operation("CreateStack", createStackInput, a.reserving(a.createStack)),
			a.operation("UpdateStack", updateStackInput, existing(a.reserving(a.updateStack))),
			a.operation("DeleteStack", deleteStackInput, a.reserving(a.deleteStack)),
			a.operation("CancelUpdateStack", cancelUpdateStackInput, existing(a.cancelUpdate)),
			a.operation("RollbackStack", rollbackStackInput, existing(a.rollbackStack)),
			a.operation("ContinueUpdateRollback", continueUpdateRollbackInput, existing(a.reserving(a.continueRollback))),
			a.operation("UpdateTerminationProtection", updateTerminationProtectionInput, existing(a.protect)),
			a.operation("CreateChangeSet", createChangeSetInput, a.reserving(a.createChangeSet)),
			a.operation("DescribeChangeSet", describeChangeSetInput, a.describeChangeSet),
			a.operation("ExecuteChangeSet", executeChangeSetInput, a.executeChangeSet),
			a.operation("DeleteChangeSet", deleteChangeSetInput, existing(a.deleteChangeSet)),
			a.operation("ListChangeSets", listChangeSetsInput, existing(a.listChangeSets)),
			a.operation("DescribeStacks", describeStacksInput, a.describeStacks),
			a.operation("ListStacks", listStacksInput, a.listStacks),
			a.operation("DescribeStackEvents", describeStackEventsInput, existing(a.describeEvents)),
			a.operation("DescribeStackResource", describeStackResourceInput, existing(a.reserving(a.describeResource))),
			a.operation("DescribeStackResources", describeStackResourcesInput, existing(a.reserving(a.listResources("StackResources")))),
			a.operation("ListStackResources", listStackResourcesInput, existing(a.reserving(a.listResources("StackResourceSummaries")))),
			a.operation("GetTemplate", getTemplateInput, existing(a.reserving(a.getTemplate))),
			a.operation("GetTemplateSummary", getTemplateSummaryInput, a.reserving(a.summarize)),
			a.operation("ValidateTemplate", validateTemplateInput, a.reserving(a.summarize)),
			a.operation("ListExports", listExportsInput, a.listExports),
			a.operation("ListImports", listImportsInput, a.listImports),
			a.operation("GetStackPolicy", getStackPolicyInput, existing(func(context.Context, request) (shape.Reply, error) {
				return shapes.Empty(nil) // no stack has one, because StackPolicyBody is rejected
			})),
		},
	}
}

// lookupTimeout bounds the reading of a stack's ARN for the access check, which has no context.
const lookupTimeout = 10 * time.Second

func (a *api) operation(name string, input *shape.Shape, handle handler) awsapi.Operation {
	return awsapi.Operation{
		Name: name, Input: input,
		Resource: func(r *awsapi.Request) (string, error) {
			ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
			defer cancel()
			found, err := a.resolve(ctx, r, name)
			return found.resource(), err
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			found, err := a.resolve(ctx, r, name)
			if err = cmp.Or(err, found.rejectUnsupported()); err != nil {
				return nil, err
			}
			return handle(ctx, found)
		},
	}
}

func (a *api) resolve(ctx context.Context, r *awsapi.Request, operation string) (found request, err error) {
	found = request{Request: r, operation: operation}
	name, changeSet := found.text("StackName"), found.text("ChangeSetName")
	if len(name) > 1600 {
		return request{Request: r}, state.Invalid("StackName is too long.")
	}
	if name != "" {
		found.stack, err = a.Store.Find(ctx, r.Caller.Realm, name)
	} else if id := stackOfChangeSet(changeSet); id != "" {
		found.stack, err = a.Store.Get(ctx, r.Caller.Realm, id)
	}
	return found, err
}

// resource returns the same ARN for every way to name a stack, so that no spelling evades a policy.
func (r request) resource() string {
	switch name := r.text("StackName"); {
	case r.stack != nil:
		return r.stack.ARN()
	case name == "":
		return "*"
	default:
		if parts := strings.Split(name, "/"); len(parts) == 3 {
			name = parts[1]
		}
		return awsarn.New("cloudformation", r.Caller.Realm, "stack/"+name+"/*")
	}
}

func existing(handle handler) handler {
	return func(ctx context.Context, r request) (shape.Reply, error) {
		if r.stack == nil {
			return nil, r.absent()
		}
		return handle(ctx, r)
	}
}

// reserving keeps a handler that reads templates or resources within the memory plan.
func (a *api) reserving(handle handler) handler {
	return func(ctx context.Context, r request) (shape.Reply, error) {
		length := len(r.text("TemplateBody"))
		switch {
		case r.has("TemplateURL"):
			r.fetched, _ = a.body(ctx, r) // the handler tries again, and reports the error in its turn
			length = cmp.Or(len(r.fetched), document.MaxBytes)
		case r.operation == "GetTemplate" && r.has("ChangeSetName"):
			length = document.MaxBytes
		case r.operation == "DeleteStack" && !r.has("RetainResources"):
			return handle(ctx, r)
		case length == 0 && r.stack != nil && (r.flag("UsePreviousTemplate") || r.operation == "GetTemplateSummary"):
			length = int(r.stack.Current.Footprint) // which includes the stored text
		}
		release, err := a.Reserve(ctx, r.stack, length)
		if err != nil {
			return nil, err
		}
		defer release()
		return handle(ctx, r)
	}
}

// absent returns the error for a missing stack. Tools compare its text, which differs between operations.
func (r request) absent() error {
	switch name := r.text("StackName"); {
	case name == "":
		return state.Invalid("StackName is required.")
	case r.operation == "DescribeStackEvents":
		return state.Invalid("Stack [%s] does not exist", name)
	default:
		return state.Invalid("Stack with id %s does not exist", name)
	}
}

// has and the next methods accept a member that the operation lacks, because operations share their handlers' parts.
func (r request) has(name string) bool { return r.Shape.Index([]byte(name)) >= 0 && r.Has(name) }

func (r request) flag(name string) bool { return r.has(name) && r.Bool(name) }

func (r request) text(name string) string {
	if !r.has(name) {
		return ""
	}
	return r.Text(name)
}

func (r request) texts(name string) []string {
	if !r.has(name) {
		return nil
	}
	return shapes.Texts(r.Get(name))
}

// rejectUnsupported accepts empty values, which tools send for options that are not set.
func (r request) rejectUnsupported() error {
	var names []string
	for _, name := range []string{
		"StackPolicyBody", "StackPolicyURL", "StackPolicyDuringUpdateBody", "StackPolicyDuringUpdateURL",
		"DeploymentMode", "StackSetName", "PhysicalResourceId",
	} {
		if r.text(name) != "" {
			names = append(names, name)
		}
	}
	for _, name := range []string{"NotificationARNs", "ResourceTypes", "ResourcesToImport"} {
		if r.has(name) && r.Len(name) > 0 {
			names = append(names, name)
		}
	}
	if r.has("RollbackConfiguration") && r.Inner("RollbackConfiguration").Len("RollbackTriggers") > 0 {
		names = append(names, "RollbackTriggers")
	}
	if r.flag("ForceRollback") {
		names = append(names, "ForceRollback")
	}
	if r.text("ChangeSetType") == "IMPORT" {
		names = append(names, "ChangeSetType IMPORT")
	}
	if len(names) > 0 {
		return state.Invalid("Runnel does not support %s.", strings.Join(names, ", "))
	}
	return nil
}
