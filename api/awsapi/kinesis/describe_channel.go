package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) describeChannel() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeChannel",
		Doc:      "Returns the configuration and status of a channel.",
		Input:    shapes.Structure("DescribeChannelInput", shapes.Required("ChannelARN", channelARN, "the channel")),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded},
		Resource: s.aboutChannel,
		Handle: shapes.On(s.channel, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			d, err := s.broker.DescribeDelivery(ctx, name)
			if err != nil {
				return nil, err
			}
			c, err := describedAs(d)
			if err != nil {
				return nil, err
			}
			return s.channelDescription(r, c), nil
		}),
	}
}
