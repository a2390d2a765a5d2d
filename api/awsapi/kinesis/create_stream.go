package kinesis

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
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
	streamMode = shapes.Structure("StreamModeDetails",
		shapes.Required("StreamMode", shapes.Enum(provisioned, onDemand), "PROVISIONED: you set the shard count; ON_DEMAND: the service does"))
	distribution = shapes.Enum(autoKeys, userKeys)
)

func (s service) createStream() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateStream",
		Doc:  "Creates a stream. It is ACTIVE when the call returns, or CREATING for the lifecycle delay if one is set.",
		Notes: []string{
			"Without ShardCount and StreamModeDetails the stream is ON_DEMAND.",
			"An ON_DEMAND stream starts with 4 shards, regardless of ShardCount.",
		},
		Input: shapes.Structure("CreateStreamInput",
			shapes.Required("StreamName", streamName, "unique in the account and region"),
			shapes.Optional("ShardCount", shardCount, "number of shards, which divide the hash key range evenly; for PROVISIONED streams"),
			shapes.Optional("StreamModeDetails", streamMode, "the capacity mode"),
			shapes.Optional("Tags", tagMap, "up to 50 tags"),
			shapes.Optional("WarmThroughputMiBps", mibps, "write throughput to keep available; for ON_DEMAND streams"),
			shapes.Optional("MaxRecordSizeInKiB", maxRecordKiB, "maximum size of a record's data plus its partition key"),
			shapes.Optional("RecordDistributionStrategy", distribution, "how records are assigned to shards; AUTO requires an ON_DEMAND stream"),
		),
		Errors:   []string{awsapi.CodeResourceInUse, awsapi.CodeLimitExceeded, awsapi.CodeInvalidArgument, awsapi.CodeValidation},
		Resource: s.aboutNewStream,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			name := s.home.Full(r.Caller.Realm, r.Text("StreamName"))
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
