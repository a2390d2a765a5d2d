package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) increaseRetention() awsapi.Operation {
	return s.retention("IncreaseStreamRetentionPeriod", broker.RetentionIncrease,
		"Increases the retention period, also for existing records. The current value is accepted.")
}

func (s service) decreaseRetention() awsapi.Operation {
	return s.retention("DecreaseStreamRetentionPeriod", broker.RetentionDecrease,
		"Decreases the retention period. Older records are unreadable when the call returns. The current value is accepted.")
}

func (s service) retention(name string, direction broker.RetentionChange, doc string) awsapi.Operation {
	return awsapi.Operation{
		Name:  name,
		Doc:   doc,
		Input: addressed(name+"Input", shapes.Required("RetentionPeriodHours", hours, "24 to 8760")),
		Errors: []string{
			awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound, awsapi.CodeLimitExceeded, awsapi.CodeInvalidArgument,
		},
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			return nil, s.broker.SetRetention(ctx, name, int(r.Int("RetentionPeriodHours", 0)), direction)
		}),
	}
}
