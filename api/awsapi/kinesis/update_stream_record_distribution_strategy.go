package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) updateDistribution() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateStreamRecordDistributionStrategy",
		Doc:  "Changes how an ON_DEMAND stream assigns new records to shards: by partition key (USER_PARTITION_KEY), or evenly and without ordering (AUTO).",
		Input: shapes.Structure("UpdateStreamRecordDistributionStrategyInput",
			shapes.Required("StreamARN", streamARN, "the stream"),
			shapes.Required("RecordDistributionStrategy", distribution, "how records are assigned to shards"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
		),
		Errors:   settingErrors,
		Resource: s.aboutStreamARN,
		Handle: shapes.On(s.streamByARN, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			return nil, s.broker.SetDistribution(ctx, name, r.Text("RecordDistributionStrategy") == autoKeys)
		}),
	}
}
