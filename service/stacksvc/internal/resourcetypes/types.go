// Package resourcetypes implements the resource types of stacks. A type is a [kind]: a schema and a few functions that
// call AWS operations as the stack's principal. All kinds share one life cycle:
//
//	create: read; if the name is free, store a claim and make the one call that creates; wait; configure
//	update: read; check ownership; update; wait; configure; change tags
//	delete: if there is a claim, read; check ownership; remove; wait
//
// The claim is stored before the call, so a repeated attempt knows whether what it finds can be its own. The
// proof is a tag that the creating call sets. Without tags it is the creation time or ID or, until that has been
// stored, the content. docs/reference/resource-types.md states the resulting guarantees.
package resourcetypes

import (
	_ "embed"
	"maps"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/aws/messaging"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

// settings is what the types need from a node.
type settings struct {
	aws        *awscall.Client // nil if there is no node
	messaging  *messaging.Client
	unkept     *unkept.Registry
	warehouses warehouses.List
	afterCall  func() error // lets tests interrupt a step; may be nil

	runtimes                                []string // the operator's
	localBuckets, realBuckets, lacksKeyRing bool
	offline                                 bool // see ForRehearsal
}

// All returns the types by name. The engine calls it when it first needs a type. "runnel stack check" passes
// a nil env for its first pass, which creates nothing.
func All(env *service.Env, cfg appconfig.Stacks) map[string]*provider.Type {
	return bindAll(env, &settings{warehouses: cfg.Warehouses, runtimes: cfg.Runtimes, localBuckets: cfg.LocalBuckets, realBuckets: cfg.RealBuckets})
}

// ForRehearsal is like All, but queues and topics only get their names and ARNs. No other server is called.
func ForRehearsal(env *service.Env, cfg appconfig.Stacks) map[string]*provider.Type {
	return bindAll(env, &settings{warehouses: cfg.Warehouses, runtimes: cfg.Runtimes, offline: true})
}

// ForTests has further types, such as one that fails on request. Tests set it before they start a node.
var ForTests map[string]*provider.Type

func bindAll(env *service.Env, cfg *settings) map[string]*provider.Type {
	if env != nil {
		cfg.aws, cfg.messaging, cfg.unkept = &env.AWS, env.Messaging, env.Unkept
		cfg.lacksKeyRing = env.Keys == nil
	}
	all := map[string]*provider.Type{}
	for name, k := range kinds() {
		if cfg.offline && (k.api == messaging.SQS || k.api == messaging.SNS) {
			k = withoutCalls(k)
		}
		all[name] = k.bind(cfg)
		if r, ok := reductions[name]; ok {
			r.bind(all[name], cfg)
		}
	}
	maps.Copy(all, ForTests)
	return all
}

func kinds() map[string]kind {
	all := map[string]kind{
		"AWS::Athena::NamedQuery":              athenaNamedQuery(),
		"AWS::Athena::PreparedStatement":       athenaPreparedStatement(),
		"AWS::Athena::WorkGroup":               athenaWorkGroup(),
		"AWS::CloudWatch::Alarm":               metricAlarm(),
		"AWS::DataPipeline::Pipeline":          dataPipeline(),
		"AWS::DynamoDB::Table":                 dynamoTable(),
		"AWS::Glue::Crawler":                   glueCrawler(),
		"AWS::Glue::Database":                  glueDatabase(),
		"AWS::Glue::Job":                       glueJob(),
		"AWS::Glue::Partition":                 gluePartition(),
		"AWS::Glue::Registry":                  glueRegistry(),
		"AWS::Glue::Schema":                    glueSchema(),
		"AWS::Glue::SchemaVersion":             glueSchemaVersion(),
		"AWS::Glue::Table":                     glueTable(),
		"AWS::Glue::Trigger":                   glueTrigger(),
		"AWS::Glue::Workflow":                  glueWorkflow(),
		"AWS::IAM::ManagedPolicy":              iamManagedPolicy(),
		"AWS::IAM::OIDCProvider":               iamOIDCProvider(),
		"AWS::IAM::Policy":                     iamInlinePolicy(),
		"AWS::IAM::Role":                       iamRole(),
		"AWS::IAM::RolePolicy":                 iamRolePolicy(),
		"AWS::KMS::Alias":                      kmsAlias(),
		"AWS::KMS::Key":                        kmsKey(),
		"AWS::Kinesis::Channel":                kinesisChannel(),
		"AWS::Kinesis::Queue":                  kinesisQueue(),
		"AWS::Kinesis::ResourcePolicy":         kinesisPolicy(),
		"AWS::Kinesis::Stream":                 kinesisStream(),
		"AWS::Kinesis::StreamConsumer":         kinesisConsumer(),
		"AWS::KinesisFirehose::DeliveryStream": deliveryStream(),
		"AWS::KinesisVideo::Stream":            videoStream(),
		"AWS::Lambda::Alias":                   lambdaAlias(),
		"AWS::Lambda::EventInvokeConfig":       lambdaEventInvokeConfig(),
		"AWS::Lambda::EventSourceMapping":      lambdaMapping(),
		"AWS::Lambda::Function":                lambdaFunction(),
		"AWS::Lambda::LayerVersion":            lambdaLayerVersion(),
		"AWS::Lambda::Permission":              lambdaPermission(),
		"AWS::Lambda::Version":                 lambdaVersion(),
		"AWS::Logs::LogGroup":                  logGroup(),
		"AWS::Logs::LogStream":                 logStream(),
		"AWS::Logs::SubscriptionFilter":        subscriptionFilter(),
		"AWS::Redshift::Cluster":               redshiftCluster(),
		"AWS::S3::Bucket":                      s3Bucket(),
		"AWS::S3::BucketPolicy":                s3BucketPolicy(),
		"AWS::SNS::Subscription":               snsSubscription(),
		"AWS::SNS::Topic":                      snsTopic(),
		"AWS::SNS::TopicPolicy":                snsTopicPolicy(),
		"AWS::SQS::Queue":                      sqsQueue(),
		"AWS::SQS::QueuePolicy":                sqsQueuePolicy(),
		"AWS::SSM::Parameter":                  ssmParameter(),
		"Custom::LogRetention":                 logRetention(),
		"Custom::S3AutoDeleteObjects":          s3AutoDeleteObjects(),

		"AWS::KinesisAnalyticsV2::ApplicationCloudWatchLoggingOption": analyticsV2.part("CloudWatchLoggingOption", "CloudWatchLoggingOptionId"),
	}
	for name, version := range map[string]analytics{"AWS::KinesisAnalytics::Application": analyticsV1, "AWS::KinesisAnalyticsV2::Application": analyticsV2} {
		all[name] = version.application()
		all[name+"Output"] = version.part("Output", "OutputId")
		all[name+"ReferenceDataSource"] = version.part("ReferenceDataSource", "ReferenceId")
	}
	maps.Copy(all, recordedKinds())
	return all
}

// inputs is a copy of the input shapes that schemas build on, for checks without a node. Each line has an API,
// an operation and a props.Schema. UPDATE_GOLDEN=1 go test rewrites it.
//
//go:embed inputs.txt
var inputs string

func (cfg *settings) input(api, operation string) *shape.Shape {
	if description, served := cfg.aws.Describe(api, operation); served {
		return description.Input
	}
	for line := range strings.Lines(inputs) {
		if schema, ok := strings.CutPrefix(line, api+" "+operation+" "); ok {
			return props.Schema(schema, nil)
		}
	}
	return nil
}
