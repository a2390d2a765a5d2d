package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func (s service) registerConsumer() awsapi.Operation {
	return awsapi.Operation{
		Name: "RegisterStreamConsumer",
		Doc: "Registers a consumer, which reads 2 MiB a second of every shard for itself by SubscribeToShard. The response says CREATING; " +
			"the consumer is ACTIVE at once, or after the lifecycle delay if one is set. A stream can have 20, and 50 while the account is committed to a minimum throughput.",
		Input: input("RegisterStreamConsumerInput",
			required("StreamARN", streamARN, "the stream"),
			required("ConsumerName", consumerName, "unique in the stream"),
			optional("StreamId", streamID, "reserved, ignored"),
			optional("Tags", tagMap, "labels of the consumer"),
		),
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound},
		Resource: s.aboutStreamARN,
		Also: func(r *awsapi.Request) (tag []awsapi.Right) {
			if r.Has("Tags") { // of a consumer whose second of creation nobody knows yet
				tag = append(tag, awsapi.Right{Action: "kinesis:TagResource", Resource: r.Text("StreamARN") + "/consumer/" + r.Text("ConsumerName") + ":0"})
			}
			return tag
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			name, err := s.streamOfARN(r, r.Text("StreamARN"))
			if err != nil {
				return nil, err
			}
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
		},
	}
}
