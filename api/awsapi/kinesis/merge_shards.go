package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func (s service) mergeShards() awsapi.Operation {
	return awsapi.Operation{
		Name: "MergeShards",
		Doc:  "Merges two adjacent open shards. The stream is UPDATING until the new shard has replaced them.",
		Input: addressed("MergeShardsInput",
			shapes.Required("ShardToMerge", shardID, "the shard with the lower hash keys"),
			shapes.Required("AdjacentShardToMerge", shardID, "the shard whose hash key range starts where that of ShardToMerge ends"),
		),
		Errors:   reshardErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			return nil, s.broker.MergeShards(ctx, name, r.Text("ShardToMerge"), r.Text("AdjacentShardToMerge"))
		}),
	}
}
