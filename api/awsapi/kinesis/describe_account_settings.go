package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) describeAccountSettings() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeAccountSettings",
		Doc:      "Returns the status of the account's minimum throughput billing commitment.",
		Notes:    []string{"Nothing is billed. As on AWS, the commitment enables warm throughput and 50 consumers per stream."},
		Input:    shapes.Structure("DescribeAccountSettingsInput"),
		Errors:   []string{awsapi.CodeLimitExceeded},
		Resource: awsapi.WholeAccount,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			c, err := s.broker.Commitment(ctx, r.Caller.Realm)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) { commitment(o, c) }, nil
		},
	}
}

// commitment writes what both operations on account settings answer.
func commitment(o shape.Out, c broker.Commitment) {
	status := "DISABLED"
	switch {
	case c.Holds && c.EndsMs == 0:
		status = "ENABLED"
	case c.Holds:
		status = "ENABLED_UNTIL_EARLIEST_ALLOWED_END"
	}
	o.Struct("MinimumThroughputBillingCommitment", func(o shape.Out) {
		o.Text("Status", status)
		if c.StartedMs > 0 {
			o.Time("StartedAt", c.StartedMs)
		}
		if c.EndsMs > 0 && !c.Holds {
			o.Time("EndedAt", c.EndsMs)
		}
		if c.EarliestEndMs > 0 && c.Holds {
			o.Time("EarliestAllowedEndAt", c.EarliestEndMs)
		}
	})
}
