package kinesis

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/stream"
)

func (s service) splitShard() awsapi.Operation {
	return awsapi.Operation{
		Name: "SplitShard",
		Doc:  "Splits an open shard in two at a hash key. The stream is UPDATING until the new shards have replaced it.",
		Input: addressed("SplitShardInput",
			shapes.Required("ShardToSplit", shardID, "the shard"),
			shapes.Required("NewStartingHashKey", hashKey, "the first hash key of the second new shard"),
		),
		Errors:   reshardErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			text := r.Text("NewStartingHashKey")
			at, err := stream.ParseHashKey(text)
			beyond := err != nil
			if beyond {
				at = stream.MaxHashKey // no shard can be split there either, and other faults come first
			}
			err = s.broker.SplitShard(ctx, name, r.Text("ShardToSplit"), at)
			if beyond && stream.CodeOf(err) == stream.CodeInvalidArgument {
				return nil, awsapi.InvalidArgument(strings.Replace(awsapi.ErrorOf(err).Message, at.String(), text, 1))
			}
			return nil, err
		}),
	}
}
