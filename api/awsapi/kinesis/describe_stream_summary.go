package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) describeStreamSummary() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeStreamSummary",
		Doc:      "Describes a stream without its shards.",
		Notes:    []string{"The response has no StreamId, so clients keep addressing streams by name or ARN."},
		Input:    addressed("DescribeStreamSummaryInput"),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeLimitExceeded, awsapi.CodeInvalidArgument},
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			info, err := s.broker.DescribeStreamSummary(ctx, name)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Struct("StreamDescriptionSummary", func(o shape.Out) { s.summarized(o, &info) })
			}, nil
		}),
	}
}

func (s service) summarized(o shape.Out, info *broker.StreamInfo) {
	s.described(o, info)
	o.Int("OpenShardCount", int64(info.OpenShards))
	o.Int("ConsumerCount", int64(info.Consumers))
	o.Int("ChannelCount", int64(info.Channels))
	o.Int("QueueCount", int64(info.Queues))
	o.Int("MaxRecordSizeInKiB", int64(info.MaxRecordBytes>>10))
	if info.Mode != broker.ModeOnDemand {
		return
	}
	warmThroughput(o, info)
	strategy := userKeys
	if info.ScatterKeys {
		strategy = autoKeys
	}
	o.Text("RecordDistributionStrategy", strategy)
}
