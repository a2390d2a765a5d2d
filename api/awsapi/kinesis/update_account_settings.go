package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/stream"
)

func (s service) updateAccountSettings() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateAccountSettings",
		Doc:  "Enables or disables the account's minimum throughput billing commitment. It ends no earlier than one day after it began.",
		Input: shapes.Structure("UpdateAccountSettingsInput",
			shapes.Required("MinimumThroughputBillingCommitment", shapes.Structure("MinimumThroughputBillingCommitmentInput",
				shapes.Required("Status", shapes.Enum("ENABLED", "DISABLED"), "whether the commitment is enabled")),
				"the commitment"),
		),
		Notes:    []string{"The commitment applies to the whole cluster. Only callers in the cluster's own account (`--account`) may change it; others get AccessDeniedException."},
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeValidation, awsapi.CodeLimitExceeded},
		Resource: awsapi.WholeAccount,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			if r.Caller.Account != s.home.Account {
				return nil, stream.Errorf(stream.CodeAccessDenied, "The commitment applies to the whole cluster, so only account %s may change it.", s.home.Account)
			}
			c, err := s.broker.SetCommitment(ctx, r.Inner("MinimumThroughputBillingCommitment").Text("Status") == "ENABLED")
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) { commitment(o, c) }, nil
		},
	}
}
