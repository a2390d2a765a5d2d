package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
	"github.com/runnel-io/runnel/stream"
)

// liveLookups gives a template the values of a running operation.
type liveLookups struct {
	ctx context.Context
	w   *worker
}

func (l liveLookups) Attribute(id, name string) (any, bool, error) {
	i := l.w.current(id)
	if i == nil {
		return nil, false, fmt.Errorf("the resource %s has not been created yet; name it in DependsOn", id)
	}
	return attributeOf(i, l.w.base.Realm, name)
}

func (l liveLookups) Import(name string) (any, error) {
	var value string
	err := l.w.commit(l.ctx, func(t *state.Txn) (err error) {
		value, err = t.Import(name)
		return err
	})
	return value, err
}

func (l liveLookups) SSM(name string, secure bool) (any, error) {
	var value string
	err := repeat(l.ctx, func(ctx context.Context) (err error) {
		value, err = l.w.planner.Source.SSM(ctx, name, secure)
		return err
	})
	return value, err
}

func attributeOf(i *state.Instance, of stream.Realm, name string) (value any, secret bool, _ error) {
	switch {
	case name == "":
		value = i.Ref
	case i.Step.Support == plan.Skipped:
		value = placeholder(i, of, name)
	case i.Attributes[name] == nil:
		return nil, false, fmt.Errorf("the resource %s has no attribute %.100s", i.LogicalID, name)
	default:
		value = i.Attributes[name]
	}
	return value, i.IsSecret(name, value), nil
}

// placeholder returns an attribute of a skipped resource, or its Ref. Policies need ARNs to be well formed.
func placeholder(i *state.Instance, of stream.Realm, attribute string) string {
	name, parts := "skipped-"+i.LogicalID, strings.Split(i.Step.Type, "::")
	refIsARN := []string{"AWS::SNS::Topic", "AWS::SecretsManager::Secret", "AWS::StepFunctions::StateMachine", "AWS::Serverless::StateMachine"}
	if len(parts) > 1 && strings.HasSuffix(strings.ToLower(attribute), "arn") || attribute == "" && slices.Contains(refIsARN, i.Step.Type) {
		return awsarn.New(strings.ToLower(parts[1]), of, name)
	}
	return name
}
