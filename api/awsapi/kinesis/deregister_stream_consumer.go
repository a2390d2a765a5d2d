package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func (s service) deregisterConsumer() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeregisterStreamConsumer",
		Doc:      "Deregisters a consumer and ends its subscriptions. It is gone when the call returns, or DELETING for the lifecycle delay if one is set.",
		Input:    ofConsumer("DeregisterStreamConsumerInput"),
		Errors:   consumerErrors,
		Resource: s.aboutConsumer,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			c, err := s.consumer(r)
			if err != nil {
				return nil, err
			}
			return nil, s.broker.DeregisterConsumer(ctx, c)
		},
	}
}
