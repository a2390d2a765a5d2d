package grpcapi

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// for whom a method is.
type audience uint8

const (
	operators audience = iota // who runs the cluster; see gate.run
	permitted                 // with a strict guard: who may, as policies say
	everybody                 // with a strict guard: who has a key
	// permittedOrOperators is like permitted for a signed call, and also admits an operator's unsigned one.
	permittedOrOperators
)

// rule is what a call of a method must be allowed. The zero value is for operators.
type rule struct {
	to      audience
	actions func(req any) []string // all of them; of no request, all that one may need
	// about is the resource, an ARN. Of a stream of messages it is nil: there each stream
	// that is named is asked for by the handler.
	about func(ctx context.Context, g *gate, req any) (string, error)
}

// admitsOperator reports whether an operator may make the call without having an access key checked.
func (r *rule) admitsOperator(ctx context.Context) bool {
	if r.to == permittedOrOperators {
		return len(metadata.ValueFromIncomingContext(ctx, "authorization")) == 0
	}
	return r.to != permitted
}

// name is what the audit log calls a call.
func (r *rule) name(req any) string {
	actions := r.actions(req)
	if len(actions) == 0 {
		actions = r.actions(nil)
	}
	return strings.Join(actions, ",")
}

// source is the full name of the stream whose records a call gives to somebody else, "" for
// none: the caller must be allowed to read them.
func source(req any) string {
	if create, ok := req.(*runnelv1.CreateDeliveryRequest); ok {
		return create.GetSource()
	}
	return ""
}

// rules has every method of this package's services, apart from those in SchemaRules.
var rules = map[string]rule{
	runnelv1.StreamService_CreateStream_FullMethodName:   {permitted, kinesis("CreateStream"), byName},
	runnelv1.StreamService_DeleteStream_FullMethodName:   {permitted, kinesis("DeleteStream"), byName},
	runnelv1.StreamService_DescribeStream_FullMethodName: {permitted, kinesis("DescribeStream"), byName},
	runnelv1.StreamService_ListStreams_FullMethodName:    {permitted, kinesis("ListStreams"), wholeAccount},
	runnelv1.StreamService_ListShards_FullMethodName:     {permitted, kinesis("ListShards"), byStream},
	runnelv1.StreamService_SplitShard_FullMethodName:     {permitted, kinesis("SplitShard"), byStream},
	runnelv1.StreamService_MergeShards_FullMethodName:    {permitted, kinesis("MergeShards"), byStream},

	runnelv1.StreamService_UpdateShardCount_FullMethodName: {permitted, kinesis("UpdateShardCount"), byStream},
	runnelv1.StreamService_SetRetention_FullMethodName: {
		permitted, kinesis("DecreaseStreamRetentionPeriod", "IncreaseStreamRetentionPeriod"), byStream,
	},
	runnelv1.StreamService_UpdateStream_FullMethodName: {permitted, updates, byStream},

	runnelv1.RecordService_PutRecord_FullMethodName:   {permitted, kinesis("PutRecord"), byStream},
	runnelv1.RecordService_PutRecords_FullMethodName:  {permitted, kinesis("PutRecords"), byStream},
	runnelv1.RecordService_PutStream_FullMethodName:   {permitted, kinesis("PutRecords"), nil},
	runnelv1.RecordService_GetIterator_FullMethodName: {permitted, kinesis("GetShardIterator"), byStream},
	runnelv1.RecordService_ReadRecords_FullMethodName: {permitted, kinesis("GetRecords"), byIterator},
	runnelv1.RecordService_Subscribe_FullMethodName:   {permitted, kinesis("SubscribeToShard"), nil},

	runnelv1.SubscriptionService_SubscribeShards_FullMethodName: {permitted, kinesis("SubscribeToShard"), nil},

	runnelv1.GroupService_Heartbeat_FullMethodName:     {permitted, own("Heartbeat"), byStream},
	runnelv1.GroupService_Checkpoint_FullMethodName:    {permitted, own("Checkpoint"), byStream},
	runnelv1.GroupService_ListGroups_FullMethodName:    {permitted, own("ListGroups"), byStream},
	runnelv1.GroupService_DescribeGroup_FullMethodName: {permitted, own("DescribeGroup"), byStream},
	runnelv1.GroupService_ResetGroup_FullMethodName:    {permitted, own("ResetGroup"), byStream},
	runnelv1.GroupService_DeleteGroup_FullMethodName:   {permitted, own("DeleteGroup"), byStream},

	// Clients need it to find leaders.
	runnelv1.ClusterService_GetTopology_FullMethodName:      {everybody, own("GetTopology"), theCluster},
	runnelv1.ClusterService_GetClusterStatus_FullMethodName: {operators, own("GetClusterStatus"), theCluster},
	runnelv1.ClusterService_ChangeCluster_FullMethodName:    {operators, own("ChangeCluster"), theCluster},

	// Not for everybody: that would let a caller on this machine in without reading its key, and the
	// handler needs the key to leave out what the caller may not list or describe. Operators may have
	// no key, and need the cluster's region to name the stream of a cap, a mirror or a restore.
	runnelv1.RegionService_GetRegions_FullMethodName: {permittedOrOperators, anyKey("GetRegions"), wholeAccount},

	runnelv1.KeyService_CreateKey_FullMethodName:      {operators, own("CreateKey"), theCluster},
	runnelv1.KeyService_ListKeys_FullMethodName:       {operators, own("ListKeys"), theCluster},
	runnelv1.KeyService_SetKeyDisabled_FullMethodName: {operators, switches, theCluster},
	runnelv1.KeyService_RotateKey_FullMethodName:      {operators, own("RotateKey"), theCluster},
	runnelv1.KeyService_DeleteKey_FullMethodName:      {operators, own("DeleteKey"), theCluster},

	runnelv1.DeliveryService_CreateDelivery_FullMethodName:   {permitted, firehose("CreateDeliveryStream"), byDelivery},
	runnelv1.DeliveryService_UpdateDelivery_FullMethodName:   {permitted, firehose("UpdateDestination"), byDelivery},
	runnelv1.DeliveryService_ListDeliveries_FullMethodName:   {permitted, firehose("ListDeliveryStreams"), wholeAccount},
	runnelv1.DeliveryService_DescribeDelivery_FullMethodName: {permitted, firehose("DescribeDeliveryStream"), byDelivery},
	runnelv1.DeliveryService_DeleteDelivery_FullMethodName:   {permitted, firehose("DeleteDeliveryStream"), byDelivery},
	runnelv1.DeliveryService_PutDelivery_FullMethodName:      {permitted, firehose("PutRecordBatch"), byDelivery},
	runnelv1.DeliveryService_RetryDelivery_FullMethodName:    {permitted, firehose("PutRecordBatch"), byDelivery},
	runnelv1.DeliveryService_TagDelivery_FullMethodName:      {permitted, firehose("TagDeliveryStream"), byDelivery},
	runnelv1.DeliveryService_UntagDelivery_FullMethodName:    {permitted, firehose("UntagDeliveryStream"), byDelivery},
	runnelv1.DeliveryService_ListDeliveryTags_FullMethodName: {permitted, firehose("ListTagsForDeliveryStream"), byDelivery},

	runnelv1.DeliveryService_StartDeliveryEncryption_FullMethodName: {permitted, firehose("StartDeliveryStreamEncryption"), byDelivery},
	runnelv1.DeliveryService_StopDeliveryEncryption_FullMethodName:  {permitted, firehose("StopDeliveryStreamEncryption"), byDelivery},

	runnelv1.DeliveryControlService_PauseDelivery_FullMethodName:       {permitted, firehose("UpdateDestination"), byDelivery},
	runnelv1.DeliveryControlService_ResumeDelivery_FullMethodName:      {permitted, firehose("UpdateDestination"), byDelivery},
	runnelv1.DeliveryControlService_ResumeAllDeliveries_FullMethodName: {operators, own("ResumeAllDeliveries"), theCluster},
	runnelv1.DeliveryControlService_AssignBucket_FullMethodName:        {operators, own("AssignBucket"), theCluster},

	runnelv1.BackupService_FreezeStreams_FullMethodName: {operators, own("FreezeStreams"), theCluster},
	runnelv1.BackupService_ThawStreams_FullMethodName:   {operators, own("ThawStreams"), theCluster},
	runnelv1.BackupService_PinGroup_FullMethodName:      {operators, own("PinGroup"), theCluster},
	runnelv1.BackupService_ListSegments_FullMethodName:  {operators, own("ListSegments"), theCluster},
	runnelv1.BackupService_ReadRows_FullMethodName:      {operators, own("ReadRows"), theCluster},
	runnelv1.BackupService_ReleaseGroup_FullMethodName:  {operators, own("ReleaseGroup"), theCluster},
}

// kinesis are actions that the AWS protocol has, too.
func kinesis(names ...string) func(any) []string { return always("kinesis:", names) }

// firehose are those of delivery streams.
func firehose(name string) func(any) []string { return always("firehose:", []string{name}) }

// own is an action that it does not have.
func own(name string) func(any) []string { return always("runnel:", []string{name}) }

// anyKey names a call for the audit log, and requires no action of any request.
func anyKey(name string) func(any) []string {
	named := own(name)
	return func(req any) []string {
		if req == nil {
			return named(nil)
		}
		return nil
	}
}

func always(prefix string, names []string) func(any) []string {
	actions := lists.Map(names, func(name string) string { return prefix + name })
	return func(any) []string { return actions }
}

var (
	setMode         = []string{"kinesis:UpdateStreamMode"}
	setMaxRecord    = []string{"kinesis:UpdateMaxRecordSize"}
	setWarm         = []string{"kinesis:UpdateStreamWarmThroughput"}
	setDistribution = []string{"kinesis:UpdateStreamRecordDistributionStrategy"}
	enableKey       = []string{"runnel:EnableKey"}
	disableKey      = []string{"runnel:DisableKey"}

	anyUpdate = slices.Concat(setMode, setMaxRecord, setWarm, setDistribution)
	anySwitch = slices.Concat(enableKey, disableKey)
)

func updates(req any) []string {
	if req == nil {
		return anyUpdate
	}
	switch req.(*runnelv1.UpdateStreamRequest).GetChange().(type) {
	case *runnelv1.UpdateStreamRequest_MaxRecordKib:
		return setMaxRecord
	case *runnelv1.UpdateStreamRequest_WarmMibps:
		return setWarm
	case *runnelv1.UpdateStreamRequest_Distribution:
		return setDistribution
	}
	return setMode // what is no change the handler refuses
}

func switches(req any) []string {
	if req == nil {
		return anySwitch
	}
	if req.(*runnelv1.SetKeyDisabledRequest).GetDisabled() {
		return disableKey
	}
	return enableKey
}

func byName(_ context.Context, g *gate, req any) (string, error) {
	return g.arn(req.(interface{ GetName() string }).GetName())
}

func byStream(_ context.Context, g *gate, req any) (string, error) {
	return g.arn(req.(interface{ GetStream() string }).GetStream())
}

func byDelivery(_ context.Context, g *gate, req any) (string, error) {
	name := req.(interface{ GetName() string }).GetName()
	if err := stream.CheckFullName(name); err != nil {
		return "", err
	}
	return g.cfg.Home.DeliveryARN(name), nil
}

func byIterator(ctx context.Context, g *gate, req any) (string, error) {
	name, err := g.cfg.IteratorStream(ctx, req.(*runnelv1.ReadRecordsRequest).GetIterator())
	if err != nil {
		return "", err
	}
	return g.arn(name)
}

func wholeAccount(context.Context, *gate, any) (string, error) { return "*", nil }

// theCluster belongs to the account of the cluster: policies of others' keys never reach it.
func theCluster(_ context.Context, g *gate, _ any) (string, error) {
	return awsarn.New("runnel", g.cfg.Home, "cluster"), nil
}

func (g *gate) arn(name string) (string, error) {
	if err := stream.CheckFullName(name); err != nil {
		return "", err
	}
	return g.cfg.Home.ARN(name), nil
}
