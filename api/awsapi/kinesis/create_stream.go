package kinesis

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/broker"
)

// defaultShards is what a stream begins with whose owner does not count them.
const defaultShards = 4

const (
	provisioned = "PROVISIONED"
	onDemand    = "ON_DEMAND"
	autoKeys    = "AUTO"
	userKeys    = "USER_PARTITION_KEY"
)

var (
	streamMode = input("StreamModeDetails",
		required("StreamMode", enum("StreamMode", provisioned, onDemand), "who counts the shards: the owner, or the service"))
	distribution = enum("RecordDistributionStrategy", autoKeys, userKeys)
)

func (s service) createStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateStream",
		Doc:  "Creates a stream. It is ACTIVE when the call returns, or CREATING for the lifecycle delay if one is set.",
		Notes: []string{
			"Without ShardCount and StreamModeDetails the stream is ON_DEMAND.",
			"An ON_DEMAND stream begins with 4 shards, whatever ShardCount says.",
		},
		Input: input("CreateStreamInput",
			required("StreamName", streamName, "unique in the account and region"),
			optional("ShardCount", shardCount, "how many shards divide the hash keys evenly, of PROVISIONED streams"),
			optional("StreamModeDetails", streamMode, "the capacity mode"),
			optional("Tags", tagMap, "labels, up to 50"),
			optional("WarmThroughputMiBps", mibps, "what the stream is ready to take at once, of ON_DEMAND streams"),
			optional("MaxRecordSizeInKiB", maxRecordKiB, "of data and key"),
			optional("RecordDistributionStrategy", distribution, "who chooses a record's shard; AUTO is for ON_DEMAND streams"),
		),
		Errors:   []string{awsapi.CodeResourceInUse, awsapi.CodeLimitExceeded, awsapi.CodeInvalidArgument, awsapi.CodeValidation},
		Resource: s.aboutNewStream,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			name := s.home.Full(s.realmOf(r), r.Text("StreamName"))
			spec, err := s.specOf(name, r)
			if err != nil {
				return nil, err
			}
			return nil, s.broker.CreateStream(ctx, spec)
		},
	}
}

// specOf is the stream that a request asks for.
func (s service) specOf(name string, r *awsapi.Request) (broker.StreamSpec, error) {
	spec := broker.StreamSpec{
		Name:         name,
		Shards:       int(r.Int("ShardCount", defaultShards)),
		OnDemand:     !r.Has("ShardCount"),
		WarmMiBps:    int(r.Int("WarmThroughputMiBps", 0)),
		MaxRecordKiB: int(r.Int("MaxRecordSizeInKiB", 0)),
		ScatterKeys:  r.Text("RecordDistributionStrategy") == autoKeys,
	}
	if r.Has("StreamModeDetails") {
		spec.OnDemand = r.Inner("StreamModeDetails").Text("StreamMode") == onDemand
	}
	if spec.OnDemand {
		spec.Shards = defaultShards
	}
	var err error
	switch {
	case !spec.OnDemand && !r.Has("ShardCount"):
		err = awsapi.InvalidArgument(fmt.Sprintf("ShardCount must be provided for stream %s in PROVISIONED mode.", s.plain(name)))
	case !spec.OnDemand && spec.ScatterKeys:
		err = onDemandOnly("RecordDistributionStrategy=AUTO", s.plain(name))
	case !spec.OnDemand && spec.WarmMiBps > 0:
		err = onDemandOnly("WarmThroughputMiBps", s.plain(name))
	case r.Has("Tags"):
		spec.Tags, err = tagsOf(r, s.bearer(name))
	}
	return spec, err
}

// onDemandOnly refuses a setting of a stream whose owner counts the shards.
func onDemandOnly(setting, name string) error {
	return awsapi.InvalidArgument(fmt.Sprintf("%s is only supported for on-demand streams. Stream [%s] is using PROVISIONED mode.", setting, name))
}
