package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) deregisterConsumer() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeregisterStreamConsumer",
		Doc:      "Deregisters a consumer and ends its subscriptions. It is gone when the call returns, or DELETING for the lifecycle delay if one is set.",
		Input:    ofConsumer("DeregisterStreamConsumerInput"),
		Errors:   consumerErrors,
		Resource: s.aboutConsumer,
		Handle: shapes.On(s.consumer, func(ctx context.Context, r *awsapi.Request, c broker.Resource) (shape.Reply, error) {
			return nil, s.broker.DeregisterConsumer(ctx, c)
		}),
	}
}
