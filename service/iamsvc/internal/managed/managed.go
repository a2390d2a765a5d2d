// Package managed has Runnel's versions of AWS's managed policies. They are written by hand, and
// cover only the services that nodes authorize.
package managed

import (
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/spelling"
)

const (
	// Prefix begins the ARN of every policy that AWS manages.
	Prefix = "arn:aws:iam::aws:policy/"
	// DenyAll is the document of AWSDenyAll.
	DenyAll = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}`
)

const (
	writeLogs      = "logs:CreateLogGroup logs:CreateLogStream logs:PutLogEvents "
	readLogs       = "logs:Describe* logs:Get* logs:List* logs:FilterLogEvents logs:TestMetricFilter "
	readMetrics    = "cloudwatch:Describe* cloudwatch:Get* cloudwatch:List* "
	readStreams    = "kinesis:Describe* kinesis:Get* kinesis:List* "
	readDelivery   = "firehose:Describe* firehose:List* "
	readSQL        = "kinesisanalytics:Describe* kinesisanalytics:Get* kinesisanalytics:List* "
	readVideo      = "kinesisvideo:Describe* kinesisvideo:Get* kinesisvideo:List* "
	readBuckets    = "s3:Get* s3:List* "
	readTables     = "dynamodb:BatchGetItem dynamodb:Describe* dynamodb:GetItem dynamodb:List* dynamodb:Query dynamodb:Scan "
	readFunctions  = "lambda:Get* lambda:List* "
	readStacks     = "cloudformation:Describe* cloudformation:Get* cloudformation:List* cloudformation:ValidateTemplate "
	readParameters = "ssm:Describe* ssm:Get* ssm:List* "
	readKeys       = "kms:Describe* kms:Get* kms:List* "
	readRoles      = "iam:Get* iam:List* "
	readQueues     = "sqs:Get* sqs:List* "
	readTopics     = "sns:Get* sns:List* "
	readSchemas    = "glue:GetRegistry glue:ListRegistries glue:GetSchema* glue:ListSchema* glue:CheckSchemaVersionValidity glue:QuerySchemaVersionMetadata glue:GetTags "
	listBuckets    = "s3:GetBucketLocation s3:ListBucket s3:ListAllMyBuckets "
)

// A definition allows actions on all resources, and may have one further statement.
type definition struct{ name, actions, statement string }

var definitions = []definition{
	{name: "AdministratorAccess", actions: "*"},
	{"PowerUserAccess", "iam:ListRoles", `{"Effect":"Allow","NotAction":"iam:*","Resource":"*"}`},
	{name: "ReadOnlyAccess", actions: readLogs + readMetrics + readStreams + readDelivery + readSQL + readBuckets + readTables + readFunctions +
		readStacks + readParameters + readKeys + readRoles + readQueues + readTopics + readVideo +
		"athena:BatchGet* athena:Get* athena:List* ecr:Describe* glue:BatchGet* glue:Get* glue:List* glue:SearchTables"},
	{name: "AWSDenyAll", statement: `{"Effect":"Deny","Action":"*","Resource":"*"}`},

	{name: "service-role/AWSLambdaBasicExecutionRole", actions: writeLogs},
	{name: "service-role/AWSLambdaDynamoDBExecutionRole", actions: writeLogs},
	{name: "service-role/AWSLambdaKinesisExecutionRole", actions: writeLogs + "kinesis:DescribeStream kinesis:DescribeStreamSummary " +
		"kinesis:GetRecords kinesis:GetShardIterator kinesis:ListShards kinesis:ListStreams kinesis:SubscribeToShard"},
	{name: "service-role/AWSLambdaMSKExecutionRole", actions: writeLogs},
	{name: "service-role/AWSLambdaRole", actions: "lambda:InvokeFunction"},
	{name: "service-role/AWSLambdaSQSQueueExecutionRole", actions: writeLogs + "sqs:DeleteMessage sqs:GetQueueAttributes sqs:ReceiveMessage"},
	{name: "service-role/AWSLambdaVPCAccessExecutionRole", actions: writeLogs},
	{name: "AWSLambdaExecute", actions: "logs:* s3:GetObject s3:PutObject"},
	{name: "AWSLambdaInvocation-DynamoDB", actions: "lambda:InvokeFunction"},
	{
		"AWSLambda_FullAccess", "lambda:* iam:GetRole iam:ListRoles",
		`{"Effect":"Allow","Action":"iam:PassRole","Resource":"*","Condition":{"StringEquals":{"iam:PassedToService":"lambda.amazonaws.com"}}}`,
	},
	{name: "AWSLambda_ReadOnlyAccess", actions: readFunctions},
	// AWS has retired these two, but older templates use them.
	{name: "AWSLambdaFullAccess", actions: "cloudwatch:* dynamodb:* lambda:* logs:* s3:* kinesis:DescribeStream kinesis:ListStreams kinesis:PutRecord"},
	{name: "AWSLambdaReadOnlyAccess", actions: readFunctions},

	{name: "AmazonKinesisFullAccess", actions: "kinesis:*"},
	{name: "AmazonKinesisReadOnlyAccess", actions: readStreams},
	{name: "AmazonKinesisFirehoseFullAccess", actions: "firehose:*"},
	{name: "AmazonKinesisFirehoseReadOnlyAccess", actions: readDelivery},
	{
		"AmazonKinesisAnalyticsFullAccess", "kinesisanalytics:* kinesis:CreateStream kinesis:DeleteStream kinesis:DescribeStream kinesis:ListStreams " +
			"kinesis:PutRecord kinesis:PutRecords firehose:DescribeDeliveryStream firehose:ListDeliveryStreams",
		`{"Effect":"Allow","Action":"iam:PassRole","Resource":"arn:aws:iam::*:role/service-role/kinesis-analytics*"}`,
	},
	{name: "AmazonKinesisAnalyticsReadOnly", actions: readSQL},
	{name: "AmazonKinesisVideoStreamsFullAccess", actions: "kinesisvideo:*"},
	{name: "AmazonKinesisVideoStreamsReadOnlyAccess", actions: readVideo},

	{name: "AmazonS3FullAccess", actions: "s3:*"},
	{name: "AmazonS3ReadOnlyAccess", actions: readBuckets},
	{name: "AmazonDynamoDBFullAccess", actions: "dynamodb:* kinesis:DescribeStream kinesis:DescribeStreamSummary kinesis:ListStreams"},
	{name: "AmazonDynamoDBFullAccess_v2", actions: "dynamodb:* kinesis:DescribeStream kinesis:DescribeStreamSummary kinesis:ListStreams"},
	{name: "AmazonDynamoDBReadOnlyAccess", actions: readTables},
	{
		"AmazonAthenaFullAccess", listBuckets + "athena:* glue:*Database glue:GetDatabases glue:*Table glue:GetTables glue:*Partition glue:GetPartitions",
		`{"Effect":"Allow","Action":["s3:CreateBucket","s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::aws-athena-query-results-*"}`,
	},
	{
		"service-role/AWSGlueServiceRole", listBuckets + "glue:* cloudwatch:PutMetricData",
		`{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:DeleteObject","logs:CreateLogGroup","logs:CreateLogStream","logs:PutLogEvents"],` +
			`"Resource":["arn:aws:s3:::aws-glue-*/*","arn:aws:s3:::*/*aws-glue-*/*","arn:aws:logs:*:*:log-group:/aws-glue/*"]}`,
	},
	{name: "AWSGlueConsoleFullAccess", actions: listBuckets + "glue:*"},
	{name: "AWSGlueSchemaRegistryFullAccess", actions: readSchemas + "glue:*Registry glue:*Schema*"},
	{name: "AWSGlueSchemaRegistryReadonlyAccess", actions: readSchemas},

	{name: "CloudWatchFullAccess", actions: "cloudwatch:* logs:* sns:*"},
	{name: "CloudWatchFullAccessV2", actions: "cloudwatch:* logs:*"},
	{name: "CloudWatchReadOnlyAccess", actions: readMetrics + readLogs},
	{name: "CloudWatchAgentServerPolicy", actions: writeLogs + "cloudwatch:PutMetricData logs:DescribeLogGroups logs:DescribeLogStreams logs:PutRetentionPolicy"},
	{name: "CloudWatchLogsFullAccess", actions: "logs:*"},
	{name: "CloudWatchLogsReadOnlyAccess", actions: readLogs},
	{name: "AWSCloudFormationFullAccess", actions: "cloudformation:*"},
	{name: "AWSCloudFormationReadOnlyAccess", actions: readStacks},
	{name: "AmazonSSMFullAccess", actions: "ssm:*"},
	{name: "AmazonSSMReadOnlyAccess", actions: readParameters},
	{name: "AWSKeyManagementServicePowerUser", actions: readKeys + "kms:CreateAlias kms:CreateKey kms:DeleteAlias kms:TagResource kms:UntagResource"},
	{name: "IAMFullAccess", actions: "iam:*"},
	{name: "IAMReadOnlyAccess", actions: readRoles},
	{name: "AmazonSQSFullAccess", actions: "sqs:*"},
	{name: "AmazonSQSReadOnlyAccess", actions: readQueues},
	{name: "AmazonSNSFullAccess", actions: "sns:*"},
	{name: "AmazonSNSReadOnlyAccess", actions: readTopics},
	{name: "SecretsManagerReadWrite", actions: "secretsmanager:*"},

	// Nodes do not serve X-Ray, but many configurations look these up by name.
	{name: "AWSXrayWriteOnlyAccess", actions: "xray:Put*"},
	{name: "AWSXRayDaemonWriteAccess", actions: "xray:Put*"},
}

// ARNs returns the policies that have a document.
func ARNs() []string {
	return lists.Map(definitions, func(d definition) string { return Prefix + d.name })
}

// Document returns the document of a policy, or "" if Runnel has none.
func Document(arn string) string {
	name, ok := strings.CutPrefix(arn, Prefix)
	i := slices.IndexFunc(definitions, func(d definition) bool { return d.name == name })
	if !ok || i < 0 {
		return ""
	}
	var statements []string
	if actions := strings.Fields(definitions[i].actions); len(actions) > 0 {
		statements = append(statements, `{"Effect":"Allow","Action":["`+strings.Join(actions, `","`)+`"],"Resource":"*"}`)
	}
	if further := definitions[i].statement; further != "" {
		statements = append(statements, further)
	}
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
}

var validName = shapes.Pattern("", `([\w-]{1,64}/)?[\w+=,.@-]{1,128}`)

// Exists reports whether a policy can be attached. AWS has over a thousand, mostly for other services, so
// an unknown one is assumed to exist and grants nothing. The exceptions are a known name with the wrong
// path or a typo, and the quarantine policies, whose Deny would be lost.
func Exists(arn string) bool {
	name, ok := strings.CutPrefix(arn, Prefix)
	if !ok || !validName.Match([]byte(name)) || strings.Contains(name, "Quarantine") {
		return false
	}
	return Document(arn) != "" || !slices.ContainsFunc(definitions, func(d definition) bool { return misspells(name, d.name) })
}

func misspells(name, known string) bool {
	name, known = strings.ToLower(path.Base(name)), strings.ToLower(path.Base(known))
	// Real names can differ only in a short service name, as SES and SQS do, or in a version.
	if strings.HasPrefix(known, "amazons") || strings.HasPrefix(known, "iam") || strings.TrimRight(name, "0123456789") != name {
		return name == known
	}
	return spelling.Distance(name, known) <= 2
}
