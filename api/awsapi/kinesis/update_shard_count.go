package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// reshardErrors are the errors of all operations that change the shards.
var reshardErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded, awsapi.CodeValidation,
}

func (s service) updateShardCount() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdateShardCount",
		Doc:  "Splits and merges shards until the stream has the target number of equal-sized shards. The stream is UPDATING during the change.",
		Input: addressed("UpdateShardCountInput",
			shapes.Required("TargetShardCount", shardCount, "between half and double the number of open shards"),
			shapes.Required("ScalingType", shapes.Enum("UNIFORM_SCALING"), "only one value is supported"),
		),
		Errors:   reshardErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			target := r.Int("TargetShardCount", 0)
			current, err := s.broker.UpdateShardCount(ctx, name, int(target))
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Text("StreamName", s.plain(name))
				o.Int("CurrentShardCount", int64(current))
				o.Int("TargetShardCount", target)
				o.Text("StreamARN", s.broker.StreamARN(name))
			}, nil
		}),
	}
}
