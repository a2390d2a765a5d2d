package kinesis

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// The shapes of channels, which deliver the records of a stream to object storage. Where
// the service's limits are not known there are none here.
var (
	anyText     = shapes.Text(1, 2048)
	channelName = shapes.Matching(1, 128, namePattern)
	channelARN  = shapes.Matching(1, 2048, shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:channel/\S+`,
		"arn:aws:kinesis:us-east-1:000000000000:channel/example", "arn:aws:kinesis:us-east-1:000000000000:stream/example"))
	// The patterns of the service's model.
	roleARN = shapes.Matching(1, 512,
		shape.Regexp(`arn:aws[-a-z0-9]*:iam::\d{12}:role/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:iam::000000000000:role/example", "arn:aws:s3:::example"))
	bucketARN    = shapes.Matching(1, 2048, shape.Regexp(`arn:aws[-a-z0-9]*:s3:::[a-z0-9._-]{3,63}`, "arn:aws:s3:::example", "arn:aws:s3:::a"))
	errorPrefix  = shapes.Matching(1, 512, shape.Regexp(`[0-9A-Za-z!\-_'.*()\/]+`, "errors/", "errors 1"))
	gsrSchemaARN = shapes.Matching(1, 512, shape.Regexp(`arn:aws[-a-z0-9]*:glue:[-a-z0-9]+:\d{12}:schema/[-a-zA-Z0-9_$#.]+/[-a-zA-Z0-9_$#.]+`,
		"arn:aws:glue:us-east-1:000000000000:schema/registry/example", "arn:aws:glue:us-east-1:000000000000:registry/example"))
	tableBucketARN = shapes.Matching(1, 2048, shape.Regexp(`arn:aws[-a-z0-9]*:s3tables:[-a-z0-9]+:\d{12}:bucket/[a-z0-9_-]{3,63}`,
		"arn:aws:s3tables:us-east-1:000000000000:bucket/example", "arn:aws:s3:::example"))
	tableName    = shapes.Matching(1, 255, shape.Regexp(`[0-9a-z_]+`, "example", "Example"))
	sourceColumn = shapes.Matching(1, 255, shape.Regexp(`[a-zA-Z0-9\.\_]+`, "example", "two words"))

	bucketOwner = &shape.Shape{Kind: shape.String, Name: "AccountId", Pattern: shape.Regexp(`\d{12}`, "000000000000", "a")}
	freshness   = shapes.Integer(300, 900)

	channelStream = shapes.Structure("ChannelStreamConfiguration",
		shapes.Required("StreamARN", streamARN, "an ON_DEMAND stream"),
		shapes.Required("RecordConfiguration", shapes.Structure("RecordConfiguration",
			shapes.Required("RecordFormatType", shapes.Enum("GSR_JSON", "JSON", "STRING", "BYTE_ARRAY"), "the record format"),
			shapes.Optional("GSRSchemaARN", gsrSchemaARN, "the records' schema, for a table destination"),
		), "the format and schema of its records"),
	)

	channelLogging = shapes.Structure("ChannelLoggingConfiguration",
		shapes.Required("CloudWatchLogs", shapes.Structure("CloudWatchLogs",
			shapes.Required("Enabled", boolean, "whether logging is enabled"),
			shapes.Optional("LogGroupName", anyText, "the log group"),
			shapes.Optional("LogStreamName", anyText, "the log stream"),
		), "CloudWatch Logs settings"),
	)

	deadLetters = shapes.Structure("DeadLetterQueueS3Configuration",
		shapes.Required("BucketARN", bucketARN, "the bucket"),
		shapes.Required("ExpectedBucketOwner", bucketOwner, "the account that owns the bucket"),
		shapes.Optional("ErrorOutputPrefix", errorPrefix, "prefix of the object keys"),
	)

	toS3 = shapes.Structure("S3DestinationConfiguration",
		shapes.Required("StorageConfiguration", shapes.Structure("S3StorageConfiguration",
			shapes.Required("BucketARN", bucketARN, "the bucket"),
			shapes.Required("ExpectedBucketOwner", bucketOwner, "the account that owns the bucket"),
			shapes.Required("CompressionType", shapes.Enum("NONE", "GZIP", "ZSTD"), "object compression"),
			shapes.Optional("OutputKeyTemplate", shapes.Text(1, 1024), "template for object keys"),
			shapes.Optional("StorageClass", shapes.Enum("STANDARD", "INTELLIGENT_TIERING", "GLACIER_IR"), "the objects' storage class"),
		), "the bucket and object format"),
		shapes.Optional("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery"),
		shapes.Optional("DeadLetterQueueS3Configuration", deadLetters, "the bucket for records that cannot be delivered"),
	)

	toTables = shapes.Structure("S3TablesDestinationConfiguration",
		shapes.Required("DeadLetterQueueS3Configuration", deadLetters, "the bucket for records that cannot be delivered"),
		shapes.Required("S3TablesConfigurationList", shapes.List(shapes.Structure("S3TablesConfiguration",
			shapes.Required("TableBucketARN", tableBucketARN, "the bucket's name is the warehouse requested from the nodes' Iceberg catalog"),
			shapes.Required("Namespace", tableName, "the namespace, which must exist"),
			shapes.Required("TableName", tableName, "the table to create"),
			shapes.Required("CompressionType", shapes.Enum("NONE", "ZSTD", "SNAPPY"), "data file compression"),
			shapes.Optional("PartitionSpec", shapes.Structure("PartitionSpec",
				shapes.Required("PartitionFields", shapes.List(shapes.Structure("PartitionField",
					shapes.Required("SourceName", sourceColumn, "a timestamp column"),
					shapes.Required("Transform", shapes.Enum("TIME_HOUR"), "the partition transform"),
				), 1, 10), "the partition fields"),
			), "how the table is partitioned"),
		), 1, 1), "the table"),
		shapes.Optional("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery"),
	)
)
