package stackfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// Result is a stack after a deployment.
type Result struct {
	Change   string                                    `xml:"-"` // created, updated or unchanged
	Warnings []string                                  `xml:"-"`
	Outputs  []struct{ OutputKey, OutputValue string } `xml:"Outputs>member"`
	Tags     []tag                                     `xml:"Tags>member"`
	Status   string                                    `xml:"StackStatus"` // "" if there is no stack
	Reason   string                                    `xml:"StackStatusReason"`
}

type tag struct{ Key, Value string }

// originTag says from which file a stack was deployed.
const originTag = "runnel-init-file"

type deployment struct {
	ctx  context.Context
	as   awscall.Session
	name string
}

// Deploy creates or updates the bundle's stack and waits for it. It ignores parameters that the template does not declare.
func (b *Bundle) Deploy(ctx context.Context, as awscall.Session, parameters map[string]string) (*Result, error) {
	d := deployment{ctx, as, b.Name}
	if err := d.upload(b.objects); err != nil {
		return nil, err
	}
	before, err := d.settle()
	if err == nil {
		err = d.checkOrigin(before, b)
	}
	if err != nil {
		return nil, err
	}
	token := state.NewToken()
	params := url.Values{"TemplateBody": {string(b.body)}, "Capabilities.member.1": {"CAPABILITY_NAMED_IAM"}, "ClientRequestToken": {token}}
	params.Set("RetainExceptOnCreate", "true") // or what a failed attempt retains would block the next
	params.Set("Tags.member.1.Key", originTag)
	params.Set("Tags.member.1.Value", b.origin)
	count := 0
	for _, name := range b.Parameters {
		if value, given := parameters[name]; given {
			count++
			params.Set(fmt.Sprintf("Parameters.member.%d.ParameterKey", count), name)
			params.Set(fmt.Sprintf("Parameters.member.%d.ParameterValue", count), value)
		}
	}
	operation, change := "UpdateStack", "updated"
	if before.Status == "" {
		operation, change = "CreateStack", "created"
	}
	if err := d.call(operation, params, nil); err != nil && strings.HasSuffix(err.Error(), "No updates are to be performed.") {
		before.Change = "unchanged"
		return before, nil
	} else if err != nil {
		return nil, err
	}
	after, err := d.wait()
	if err != nil {
		return nil, err
	}
	if after.Status != state.CreateComplete && after.Status != state.UpdateComplete {
		return nil, fmt.Errorf("%s: %s", after.Status, after.Reason)
	}
	after.Change = change
	after.Warnings, err = d.warnings(token)
	return after, err
}

// checkOrigin keeps one project's template.yaml from deleting the resources of another's.
func (d deployment) checkOrigin(stack *Result, b *Bundle) error {
	if stack.Status == "" || slices.Contains(stack.Tags, tag{originTag, b.origin}) {
		return nil
	}
	var stored struct {
		Body string `xml:"GetTemplateResult>TemplateBody"`
	}
	err := d.call("GetTemplate", url.Values{"TemplateStage": {"Original"}}, &stored)
	if err != nil || stored.Body == string(b.body) { // the project has moved
		return err
	}
	return errors.New("it was deployed from another file, whose resources an update would delete; " +
		"rename this file or use another --data-dir; if the project has moved, start it once without changes")
}

// do repeats a call for about half a minute, because a node that has just started may still be electing leaders.
func (d deployment) do(call awscall.Call, output any) error {
	for failures := 1; ; failures++ {
		err := d.as.Do(d.ctx, call, output)
		if err == nil || !provider.Temporary(err) || failures == 36 || !retry.Sleep(d.ctx, retry.Backoff(20*time.Millisecond, time.Second, failures)) {
			return err
		}
	}
}

func (d deployment) call(operation string, params url.Values, output any) error {
	all := url.Values{"StackName": {d.name}}
	maps.Copy(all, params)
	return d.do(awscall.Call{API: "cloudformation", Operation: operation, Params: all}, output)
}

func (d deployment) upload(objects map[string][]byte) error {
	if len(objects) == 0 {
		return nil
	}
	err := d.do(awscall.Call{API: "s3", Operation: "CreateBucket", Params: url.Values{"Bucket": {bucket}}}, nil)
	if err != nil && awsapi.ErrorOf(err).Code != "BucketAlreadyOwnedByYou" {
		return err
	}
	for key, content := range objects {
		if err := d.do(awscall.Call{API: "s3", Operation: "PutObject", Params: url.Values{"Bucket": {bucket}, "Key": {key}}, Input: content}, nil); err != nil {
			return err
		}
	}
	return nil
}

// settle waits for an operation of an earlier run, and clears away a failure that would block this one.
func (d deployment) settle() (*Result, error) {
	stack, err := d.wait()
	if err != nil {
		return nil, err
	}
	switch stack.Status {
	case state.RollbackComplete, state.RollbackFailed, state.ReviewInProgress: // it was never created
		err = d.call("DeleteStack", nil, nil)
	case state.UpdateRollbackFailed:
		err = d.call("ContinueUpdateRollback", nil, nil)
	}
	if err != nil {
		return nil, err
	}
	return d.wait()
}

func (d deployment) wait() (*Result, error) {
	for {
		var described struct {
			Stack Result `xml:"DescribeStacksResult>Stacks>member"`
		}
		if err := d.call("DescribeStacks", nil, &described); err != nil && !strings.HasSuffix(err.Error(), "does not exist") {
			return nil, err
		}
		if !(&state.Stack{Status: described.Stack.Status}).Busy() {
			return &described.Stack, nil
		}
		if err := retry.Wait(d.ctx, 20*time.Millisecond); err != nil {
			return nil, fmt.Errorf("the stack is still in %s: %w", described.Stack.Status, err)
		}
	}
}

func (d deployment) warnings(token string) (all []string, err error) {
	var described struct {
		Events []struct {
			LogicalID string `xml:"LogicalResourceId"`
			Reason    string `xml:"ResourceStatusReason"`
			Token     string `xml:"ClientRequestToken"`
		} `xml:"DescribeStackEventsResult>StackEvents>member"`
	}
	err = d.call("DescribeStackEvents", nil, &described)
	for _, e := range slices.Backward(described.Events) {
		if reason, warns := strings.CutPrefix(e.Reason, "Warning: "); e.Token == token && (warns || strings.HasPrefix(reason, "Skipped: ")) {
			all = append(all, e.LogicalID+": "+reason)
		}
	}
	return all, err
}
