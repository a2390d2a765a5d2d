// Package kinesis holds the operations of the Kinesis API, one file each: the
// description of what goes in, and how it is done with a broker. Names, limits and
// texts are those of the real service, API version 2013-12-02.
//
// Everything that has to do with HTTP and encodings is in awsapi; what a stream is,
// is known to the broker alone.
package kinesis

import (
	"context"
	"crypto/rand"
	"runtime"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/internal/pace"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

// Broker is what the operations stand on. Streams go by their full names, see
// stream.Realm. Errors are *stream.Error, with the texts of the API.
type Broker interface {
	Streams
	Settings
	Shards
	Records
	Consumers
	Labels
	Account
	Channels
}

// Streams come, go and are described.
type Streams interface {
	CreateStream(ctx context.Context, spec broker.StreamSpec) error
	DeleteStream(ctx context.Context, name string, enforceConsumerDeletion bool) error
	DescribeStream(ctx context.Context, name string) (broker.StreamInfo, error)
	DescribeStreamSummary(ctx context.Context, name string) (broker.StreamInfo, error)
	Lookup(name string) (broker.StreamInfo, error)
	Latest(ctx context.Context, name string) (broker.StreamInfo, error)
	ListStreams(ctx context.Context, realm stream.Realm, after string, limit int) (infos []broker.StreamInfo, more bool, err error)
	StreamARN(name string) string
}

// Settings of a stream.
type Settings interface {
	SetRetention(ctx context.Context, name string, hours int, dir broker.RetentionChange) error
	SetStreamMode(ctx context.Context, name string, onDemand bool, warmMiBps int) error
	SetMaxRecordSize(ctx context.Context, name string, kib int) error
	SetWarmThroughput(ctx context.Context, name string, mibps int) (broker.StreamInfo, error)
	SetDistribution(ctx context.Context, name string, scatter bool) error
	SetMonitoring(ctx context.Context, name string, enable bool, metrics []string) (before, after []string, err error)
	StartEncryption(ctx context.Context, name, keyID string) error
	StopEncryption(ctx context.Context, name, keyID string) error
}

// Shards of a stream.
type Shards interface {
	ListShards(ctx context.Context, name string, f broker.ShardFilter, after int64, limit int) (shards []broker.ShardInfo, more bool, err error)
	SplitShard(ctx context.Context, name, shard string, at stream.HashKey) error
	MergeShards(ctx context.Context, name, shard, adjacent string) error
	UpdateShardCount(ctx context.Context, name string, target int) (current int, err error)
}

// Records go in and out.
type Records interface {
	Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error)
	Iterator(ctx context.Context, name, shard string, from broker.From) (token string, err error)
	IteratorStream(ctx context.Context, token string) (name string, err error)
	Encrypts(name string) bool
	LeastRead(token string) (bytes int)
	ReadUpTo(ctx context.Context, token string, limit, maxBytes int) (broker.ReadResult, error)
	ChargeDryRun(name string) error
}

// Consumers that are registered with a stream.
type Consumers interface {
	RegisterConsumer(ctx context.Context, name, consumer string, tags []broker.Tag) (broker.ConsumerInfo, error)
	DeregisterConsumer(ctx context.Context, of broker.Resource) error
	DescribeConsumer(ctx context.Context, of broker.Resource) (broker.ConsumerInfo, error)
	ListConsumers(ctx context.Context, name, after string, limit int) (list []broker.ConsumerInfo, more bool, err error)
	ConsumerCreated(of broker.Resource) (second int64)
	SubscribeConsumer(ctx context.Context, of broker.Resource, shard string, from broker.From) (*broker.Subscription, error)
}

// Labels are the tags and policies of streams and consumers.
type Labels interface {
	Tags(ctx context.Context, of broker.Resource) ([]broker.Tag, error)
	ChangeTags(ctx context.Context, of broker.Resource, set []broker.Tag, remove []string) error
	StreamTags(ctx context.Context, name string) ([]broker.Tag, error)
	ChangeStreamTags(ctx context.Context, name string, set []broker.Tag, remove []string) error
	Policy(ctx context.Context, of broker.Resource) (string, error)
	SetPolicy(ctx context.Context, of broker.Resource, policy string) error
}

// Account has limits and a commitment, and the keys of page tokens.
type Account interface {
	Limits(ctx context.Context, by stream.Realm) (broker.AccountLimits, error)
	Commitment(ctx context.Context, by stream.Realm) (broker.Commitment, error)
	SetCommitment(ctx context.Context, on bool) (broker.Commitment, error)
	SealPage(kind string, payload []byte) string
	OpenPage(kind, token string) ([]byte, error)
}

// Channels are delivery streams, in a realm of their own: see stream.Realm.
type Channels interface {
	CreateDelivery(ctx context.Context, spec broker.DeliverySpec) error
	UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error
	DeleteDelivery(ctx context.Context, name string) error
	DescribeDelivery(ctx context.Context, name string) (broker.Delivery, error)
	LatestDelivery(ctx context.Context, name string) (broker.Delivery, error)
	ListDeliveries(ctx context.Context, realm stream.Realm, after string) ([]broker.Delivery, error)
}

// Config is what the operations need beside the broker.
type Config struct {
	Observe Observe // may be nil
	// Fits tells whether the server can deliver to where the definition of a full name says. Without it
	// there can be no channels.
	Fits func(name string, d *definition.Definition) error
	// Prepare, if set, completes the checked definition of a channel, such as by binding its role.
	Prepare func(ctx context.Context, caller *auth.Caller, name string, d *definition.Definition) error
	// AdmitPolicy, if set, can reject a valid resource policy.
	AdmitPolicy func(context.Context, *policy.Policy) error
	// AwaitPolicy, if set, delays the response to a change of a resource policy until the nodes enforce it.
	AwaitPolicy func(context.Context)
	// MakeTable makes the table that the channel of a full name is to deliver to, and DropTable removes it
	// if there is no channel after all.
	MakeTable func(ctx context.Context, name string, c *definition.Channel) error
	DropTable func(ctx context.Context, c *definition.Channel) error
	ChannelID func() string // makes one that no other channel has; nil: a random one
	// QueueLabels returns the tags and policy of a queue. If it is nil, the ARNs of queues are rejected.
	QueueLabels func(realm stream.Realm, name string) ResourceLabels
	// Memory limits the responses and events that are being sent. It may be nil.
	Memory *memory.Plan
}

// Service is the Kinesis API on a broker.
func Service(b Broker, cfg Config) awsapi.Service {
	if cfg.ChannelID == nil {
		cfg.ChannelID = func() string { return strings.ToLower(rand.Text()) }
	}
	s := service{
		broker: b, home: homeOf(b), answers: &answers{cfg.Memory.Share(memory.AWSReads)},
		tailAnswers: &answers{cfg.Memory.Share(memory.AWSTailReads)}, events: &answers{cfg.Memory.Share(memory.AWSEvents)},
		observe: cfg.Observe, fits: cfg.Fits, makeTable: cfg.MakeTable, dropTable: cfg.DropTable, channelID: cfg.ChannelID,
		queueLabels: cfg.QueueLabels, prepare: cfg.Prepare, admitPolicy: cfg.AdmitPolicy, awaitPolicy: cfg.AwaitPolicy,
		pace: pace.New(time.Now(), runtime.GOMAXPROCS(0)),
	}
	return awsapi.Service{
		Target:    "Kinesis_20131202",
		Namespace: "com.amazonaws.kinesis.v20131202",
		Operations: []awsapi.Operation{
			s.createStream(),
			s.deleteStream(),
			s.describeStream(),
			s.describeStreamSummary(),
			s.listStreams(),
			s.increaseRetention(),
			s.decreaseRetention(),
			s.updateStreamMode(),
			s.updateMaxRecordSize(),
			s.updateWarmThroughput(),
			s.updateDistribution(),
			s.startEncryption(),
			s.stopEncryption(),
			s.enableMonitoring(),
			s.disableMonitoring(),

			s.listShards(),
			s.splitShard(),
			s.mergeShards(),
			s.updateShardCount(),

			s.putRecord(),
			s.putRecords(),
			s.getShardIterator(),
			s.getRecords(),

			s.registerConsumer(),
			s.deregisterConsumer(),
			s.describeConsumer(),
			s.listConsumers(),
			s.subscribeToShard(),

			s.addTagsToStream(),
			s.removeTagsFromStream(),
			s.listTagsForStream(),
			s.tagResource(),
			s.untagResource(),
			s.listTagsForResource(),
			s.putResourcePolicy(),
			s.getResourcePolicy(),
			s.deleteResourcePolicy(),

			s.describeLimits(),
			s.describeAccountSettings(),
			s.updateAccountSettings(),

			s.createChannel(),
			s.updateChannel(),
			s.deleteChannel(),
			s.describeChannel(),
			s.listChannels(),
		},
	}
}

type service struct {
	broker      Broker
	home        stream.Realm // whose streams have plain names
	answers     *answers     // of GetRecords
	tailAnswers *answers     // of GetRecords near the tail, while answers is full
	events      *answers     // of SubscribeToShard
	pace        *pace.Pace   // of SubscribeToShard
	observe     Observe      // may be nil

	fits        func(name string, d *definition.Definition) error                                           // may be nil
	prepare     func(ctx context.Context, caller *auth.Caller, name string, d *definition.Definition) error // may be nil
	admitPolicy func(context.Context, *policy.Policy) error                                                 // may be nil
	awaitPolicy func(context.Context)                                                                       // may be nil
	makeTable   func(ctx context.Context, name string, c *definition.Channel) error
	dropTable   func(ctx context.Context, c *definition.Channel) error
	channelID   func() string

	queueLabels func(realm stream.Realm, name string) ResourceLabels // may be nil
}

// homeOf is the realm of a plain name.
func homeOf(b Broker) stream.Realm {
	a, _ := parseARN(b.StreamARN("home"))
	return a.realm
}
