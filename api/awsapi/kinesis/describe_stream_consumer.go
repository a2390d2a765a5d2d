package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

// consumerErrors are the errors of operations on one consumer.
var consumerErrors = []string{awsapi.CodeLimitExceeded, awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument}

func (s service) describeConsumer() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeStreamConsumer",
		Doc:      "Describes a consumer.",
		Input:    ofConsumer("DescribeStreamConsumerInput"),
		Errors:   consumerErrors,
		Resource: s.aboutConsumer,
		Handle: shapes.On(s.consumer, func(ctx context.Context, r *awsapi.Request, c broker.Resource) (shape.Reply, error) {
			info, err := s.broker.DescribeConsumer(ctx, c)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Struct("ConsumerDescription", func(o shape.Out) {
					consumerMembers(o, &info)
					o.Text("StreamARN", info.StreamARN)
				})
			}, nil
		}),
	}
}

// consumerMembers writes what all descriptions of a consumer have.
func consumerMembers(o shape.Out, c *broker.ConsumerInfo) {
	o.Text("ConsumerName", c.Name)
	o.Text("ConsumerARN", c.ARN)
	o.Text("ConsumerStatus", c.Status)
	o.Time("ConsumerCreationTimestamp", c.CreatedSec*1000)
}
