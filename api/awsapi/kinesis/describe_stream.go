package kinesis

import (
	"cmp"
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// maxDescribed is how many shards or streams one page holds at most.
const maxDescribed = 100

func (s service) describeStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "DescribeStream",
		Doc:  "Describes a stream and returns a page of its shards, sorted by ID. A CREATING stream has no shards.",
		Input: addressed("DescribeStreamInput",
			shapes.Optional("Limit", pageLimit, "shards per page; 100 by default, and larger values are reduced to 100"),
			shapes.Optional("ExclusiveStartShardId", shardID, "start after this shard"),
		),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeLimitExceeded, awsapi.CodeInvalidArgument},
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			after, err := startAfter(r)
			if err != nil {
				return nil, err
			}
			info, err := s.broker.DescribeStream(ctx, name)
			if err != nil {
				return nil, err
			}
			shards, more, err := s.describedShards(ctx, info, after, int(min(r.Int("Limit", maxDescribed), maxDescribed)))
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Struct("StreamDescription", func(o shape.Out) {
					s.described(o, &info)
					o.Bool("HasMoreShards", more)
					shapes.WriteList(o, "Shards", shards, func(o shape.Out, sh broker.ShardInfo) { shardMembers(o, &sh) })
				})
			}, nil
		}),
	}
}

// describedShards lists the shards of a stream, none of one that is coming or going.
func (s service) describedShards(ctx context.Context, info broker.StreamInfo, after int64, limit int) ([]broker.ShardInfo, bool, error) {
	if info.Status != broker.StatusActive && info.Status != broker.StatusUpdating {
		return nil, false, nil
	}
	return s.broker.ListShards(ctx, info.Name, broker.ShardFilter{}, after, limit)
}

// startAfter is the index of ExclusiveStartShardId, -1 without one.
func startAfter(r *awsapi.Request) (int64, error) {
	if !r.Has("ExclusiveStartShardId") {
		return -1, nil
	}
	name := r.Text("ExclusiveStartShardId")
	index, err := stream.ParseShardName(name)
	if err != nil {
		return 0, awsapi.InvalidArgument(fmt.Sprintf("ExclusiveStartShardId %s is not a valid shard ID.", name))
	}
	return int64(index), nil
}

// described writes what descriptions and summaries have in common.
func (s service) described(o shape.Out, info *broker.StreamInfo) {
	o.Text("StreamName", s.plain(info.Name))
	o.Text("StreamARN", info.ARN)
	o.Text("StreamStatus", string(info.Status))
	o.Struct("StreamModeDetails", func(o shape.Out) { o.Text("StreamMode", info.Mode) })
	o.Int("RetentionPeriodHours", int64(info.RetentionHours))
	o.Time("StreamCreationTimestamp", info.CreatedMs)
	// Nothing enabled is a list of one object with an empty list.
	o.List("EnhancedMonitoring", func(o shape.Out) {
		o.Item(func(o shape.Out) { o.Texts("ShardLevelMetrics", info.Monitored...) })
	})
	if info.KeyID == "" {
		o.Text("EncryptionType", notEncrypted)
		return
	}
	o.Text("EncryptionType", encrypted)
	o.Text("KeyId", info.KeyID)
}

func shardMembers(o shape.Out, sh *broker.ShardInfo) {
	o.Text("ShardId", sh.ID.Name())
	if sh.Parent >= 0 {
		o.Text("ParentShardId", stream.ShardName(uint32(sh.Parent)))
	}
	if sh.AdjacentParent >= 0 {
		o.Text("AdjacentParentShardId", stream.ShardName(uint32(sh.AdjacentParent)))
	}
	hashKeyRange(o, sh.Range)
	o.Struct("SequenceNumberRange", func(o shape.Out) {
		o.Text("StartingSequenceNumber", cmp.Or(sh.OriginStart, sh.NumberPrefix+sh.Start.String()))
		if sh.OriginStart != "" || sh.NumberPrefix != "" { // a mirror must not parse positions from these numbers
			o.Bool("ForeignSequenceNumbers", true)
		}
		if sh.Closed {
			o.Text("EndingSequenceNumber", cmp.Or(sh.OriginEnd, sh.NumberPrefix+sh.End.String()))
		}
	})
}

func hashKeyRange(o shape.Out, r stream.HashRange) {
	o.Struct("HashKeyRange", func(o shape.Out) {
		o.Text("StartingHashKey", r.Start.String())
		o.Text("EndingHashKey", r.End.String())
	})
}
