package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) describeLimits() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeLimits",
		Doc:      "Returns the current numbers of shards, ON_DEMAND streams and channels, and their limits.",
		Notes:    []string{"The counts cover all accounts and regions of the cluster."},
		Input:    shapes.Structure("DescribeLimitsInput"),
		Errors:   []string{awsapi.CodeLimitExceeded},
		Resource: awsapi.WholeAccount,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			limits, err := s.broker.Limits(ctx, r.Caller.Realm)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Int("ShardLimit", int64(limits.ShardLimit))
				o.Int("OpenShardCount", int64(limits.OpenShards))
				o.Int("OnDemandStreamCount", int64(limits.OnDemandStreams))
				o.Int("OnDemandStreamCountLimit", int64(limits.OnDemandLimit))
				o.Int("ChannelCount", int64(limits.Channels))
				o.Int("ChannelCountLimit", int64(limits.ChannelLimit))
			}, nil
		},
	}
}
