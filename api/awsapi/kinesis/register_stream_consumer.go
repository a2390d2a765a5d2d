package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) registerConsumer() awsapi.Operation {
	return awsapi.Operation{
		Name: "RegisterStreamConsumer",
		Doc: "Registers an enhanced fan-out consumer, which gets its own 2 MiB/s per shard through SubscribeToShard. " +
			"The response says CREATING; the consumer is ACTIVE immediately, or after the lifecycle delay if one is set. A stream can have 20 consumers, or 50 while the account has a minimum throughput commitment.",
		Input: shapes.Structure("RegisterStreamConsumerInput",
			shapes.Required("StreamARN", streamARN, "the stream"),
			shapes.Required("ConsumerName", consumerName, "unique in the stream"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
			shapes.Optional("Tags", tagMap, "tags of the consumer"),
		),
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound},
		Resource: s.aboutStreamARN,
		Also: func(r *awsapi.Request) (tag []awsapi.Right) {
			if r.Has("Tags") { // of a consumer whose second of creation nobody knows yet
				tag = append(tag, awsapi.Right{Action: "kinesis:TagResource", Resource: r.Text("StreamARN") + "/consumer/" + r.Text("ConsumerName") + ":0"})
			}
			return tag
		},
		Handle: shapes.On(s.streamByARN, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			tags, err := tagsOf(r, "consumer "+r.Text("ConsumerName")+" of "+s.bearer(name))
			if err != nil {
				return nil, err
			}
			made, err := s.broker.RegisterConsumer(ctx, name, r.Text("ConsumerName"), tags)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Struct("Consumer", func(o shape.Out) { consumerMembers(o, &made) })
			}, nil
		}),
	}
}
