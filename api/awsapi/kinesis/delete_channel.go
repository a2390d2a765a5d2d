package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) deleteChannel() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeleteChannel",
		Doc:      "Deletes a channel. It is gone when the call returns, or DELETING if a lifecycle delay is set. Delivered data is kept.",
		Input:    shapes.Structure("DeleteChannelInput", shapes.Required("ChannelARN", channelARN, "the channel")),
		Errors:   settingErrors[:4],
		Resource: s.aboutChannel,
		Handle: shapes.On(s.channel, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			return nil, s.broker.DeleteDelivery(ctx, name)
		}),
	}
}
