package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// settingErrors are the errors of operations that change a stream.
var settingErrors = []string{
	awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeResourceInUse, awsapi.CodeResourceNotFound, awsapi.CodeValidation,
}

func (s service) updateStreamMode() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateStreamMode",
		Doc:  "Switches a stream between PROVISIONED and ON_DEMAND, at most twice a day. The stream keeps its shards and is UPDATING during the change. A stream that has queues must stay ON_DEMAND.",
		Input: shapes.Structure("UpdateStreamModeInput",
			shapes.Required("StreamARN", streamARN, "the stream"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
			shapes.Required("StreamModeDetails", streamMode, "the capacity mode"),
			shapes.Optional("WarmThroughputMiBps", mibps, "write throughput to keep available, when switching to ON_DEMAND"),
		),
		Errors:   settingErrors,
		Resource: s.aboutStreamARN,
		Handle: shapes.On(s.streamByARN, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			wanted := r.Inner("StreamModeDetails").Text("StreamMode") == onDemand
			warm := int(r.Int("WarmThroughputMiBps", 0))
			if !wanted && warm > 0 {
				return nil, onDemandOnly("WarmThroughputMiBps", s.plain(name))
			}
			return nil, s.broker.SetStreamMode(ctx, name, wanted, warm)
		}),
	}
}
