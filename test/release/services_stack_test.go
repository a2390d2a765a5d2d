//go:build release

package release

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// stack names a stack, its parameter and its export.
func (d *dataset) stack() string { return d.Name + "-stack" }

const stackTemplate = `{
	"Parameters": {"Round": {"Type": "String", "Default": "0"}, "Token": {"Type": "String", "NoEcho": true, "Default": "secret"}},
	"Resources": {
		"Events": {"Type": "AWS::Kinesis::Stream", "Properties": {"ShardCount": 1}},
		"Setting": {"Type": "AWS::SSM::Parameter", "Properties": {
			"Name": {"Ref": "AWS::StackName"}, "Type": "String", "Value": {"Fn::Sub": "round ${Round} of ${Events.Arn}"}}}},
	"Outputs": {"Stream": {"Value": {"Ref": "Events"}, "Export": {"Name": {"Ref": "AWS::StackName"}}}}}`

func (d *dataset) createStack(s *session) {
	s.query("cloudformation:CreateStack", "StackName", d.stack(), "TemplateBody", stackTemplate, "RoleARN", d.roleARN(),
		"Tags.member.1.Key", "team", "Tags.member.1.Value", "ops")
	d.waitForStack(s, "CREATE_COMPLETE", "DescribeStacks", "Stacks.member.StackStatus")
}

func changeSet(round int) string { return fmt.Sprint("round-", round) }

// writeStack executes the previous round's change set, and leaves a new one.
func (d *dataset) writeStack(s *session) {
	if d.Round > 1 {
		s.query("cloudformation:ExecuteChangeSet", "StackName", d.stack(), "ChangeSetName", changeSet(d.Round-1))
		d.waitForStack(s, "UPDATE_COMPLETE", "DescribeStacks", "Stacks.member.StackStatus")
	}
	s.query("cloudformation:CreateChangeSet", "StackName", d.stack(), "ChangeSetName", changeSet(d.Round), "UsePreviousTemplate", "true",
		"Parameters.member.1.ParameterKey", "Round", "Parameters.member.1.ParameterValue", strconv.Itoa(d.Round))
	d.waitForStack(s, "AVAILABLE", "ListChangeSets", "Summaries.member.ExecutionStatus")
}

// waitForStack waits until the result of an operation on the stack has the text want at a path.
func (d *dataset) waitForStack(s *session, want, operation, path string) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, path+" is "+want, func() error {
		if got := s.query("cloudformation:"+operation, "StackName", d.stack()); !slices.Contains(got[path], want) {
			return fmt.Errorf("%s returns %v", operation, got)
		}
		return nil
	})
}

func (d *dataset) observeStack(s *session, seen document) {
	for _, operation := range []string{"DescribeStacks", "DescribeStackResources", "DescribeStackEvents", "GetTemplate"} {
		seen.addQuery(s, "cloudformation:"+operation, "StackName", d.stack())
	}
	seen.addQuery(s, "cloudformation:DescribeChangeSet", "StackName", d.stack(), "ChangeSetName", changeSet(d.Round))
	if exports := s.query("cloudformation:ListExports"); !slices.Contains(exports["Exports.member.Name"], d.stack()) {
		s.t.Fatalf("the export %s is not among %v", d.stack(), exports)
	}
	want := fmt.Sprintf("round %d of %s", d.Round-1, streamARN(d.stack()))
	check(s.t, s.expectAWS(http.StatusOK, want, "ssm:GetParameter", fmt.Sprintf(`{"Name": %q}`, d.stack())))
}
