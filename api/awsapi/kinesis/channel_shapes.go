package kinesis

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// The shapes of channels, which deliver the records of a stream to object storage. Where
// the service's limits are not known there are none here.
var (
	anyText     = &shape.Shape{Kind: shape.String, Name: "String", Bounds: shape.Between(1, 2048)}
	channelName = &shape.Shape{Kind: shape.String, Name: "ChannelName", Bounds: shape.Between(1, 128), Pattern: namePattern}
	channelARN  = &shape.Shape{
		Kind: shape.String, Name: "ChannelARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`arn:aws.*:kinesis:.*:\d{12}:channel/\S+`,
			"arn:aws:kinesis:us-east-1:000000000000:channel/example", "arn:aws:kinesis:us-east-1:000000000000:stream/example"),
	}
	// The patterns of the service's model.
	roleARN = &shape.Shape{
		Kind: shape.String, Name: "RoleARN", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`arn:aws[-a-z0-9]*:iam::\d{12}:role/[a-zA-Z_0-9+=,.@\-_/]+`, "arn:aws:iam::000000000000:role/example", "arn:aws:s3:::example"),
	}
	bucketARN = &shape.Shape{
		Kind: shape.String, Name: "BucketARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`arn:aws[-a-z0-9]*:s3:::[a-z0-9._-]{3,63}`, "arn:aws:s3:::example", "arn:aws:s3:::a"),
	}
	errorPrefix = &shape.Shape{
		Kind: shape.String, Name: "S3ErrorOutputPrefix", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`[0-9A-Za-z!\-_'.*()\/]+`, "errors/", "errors 1"),
	}
	gsrSchemaARN = &shape.Shape{
		Kind: shape.String, Name: "GSRSchemaARN", Bounds: shape.Between(1, 512),
		Pattern: shape.Regexp(`arn:aws[-a-z0-9]*:glue:[-a-z0-9]+:\d{12}:schema/[-a-zA-Z0-9_$#.]+/[-a-zA-Z0-9_$#.]+`,
			"arn:aws:glue:us-east-1:000000000000:schema/registry/example", "arn:aws:glue:us-east-1:000000000000:registry/example"),
	}
	tableBucketARN = &shape.Shape{
		Kind: shape.String, Name: "TableBucketARN", Bounds: shape.Between(1, 2048),
		Pattern: shape.Regexp(`arn:aws[-a-z0-9]*:s3tables:[-a-z0-9]+:\d{12}:bucket/[a-z0-9_-]{3,63}`,
			"arn:aws:s3tables:us-east-1:000000000000:bucket/example", "arn:aws:s3:::example"),
	}
	tableName    = &shape.Shape{Kind: shape.String, Name: "S3TablesTableName", Bounds: shape.Between(1, 255), Pattern: shape.Regexp(`[0-9a-z_]+`, "example", "Example")}
	sourceColumn = &shape.Shape{Kind: shape.String, Name: "PartitionSourceName", Bounds: shape.Between(1, 255), Pattern: shape.Regexp(`[a-zA-Z0-9\.\_]+`, "example", "two words")}

	bucketOwner = &shape.Shape{Kind: shape.String, Name: "AccountId", Pattern: shape.Regexp(`\d{12}`, "000000000000", "a")}
	freshness   = &shape.Shape{Kind: shape.Integer, Name: "DataFreshnessInSeconds", Bounds: shape.Between(300, 900)}

	channelStream = input("ChannelStreamConfiguration",
		required("StreamARN", streamARN, "an ON_DEMAND stream"),
		required("RecordConfiguration", input("RecordConfiguration",
			required("RecordFormatType", enum("RecordFormatType", "GSR_JSON", "JSON", "STRING", "BYTE_ARRAY"), "the record format"),
			optional("GSRSchemaARN", gsrSchemaARN, "the records' schema, for a table destination"),
		), "the format and schema of its records"),
	)

	channelLogging = input("ChannelLoggingConfiguration",
		required("CloudWatchLogs", input("CloudWatchLogs",
			required("Enabled", boolean, "whether logging is enabled"),
			optional("LogGroupName", anyText, "the log group"),
			optional("LogStreamName", anyText, "the log stream"),
		), "CloudWatch Logs settings"),
	)

	deadLetters = input("DeadLetterQueueS3Configuration",
		required("BucketARN", bucketARN, "the bucket"),
		required("ExpectedBucketOwner", bucketOwner, "the account that owns the bucket"),
		optional("ErrorOutputPrefix", errorPrefix, "prefix of the object keys"),
	)

	toS3 = input("S3DestinationConfiguration",
		required("StorageConfiguration", input("S3StorageConfiguration",
			required("BucketARN", bucketARN, "the bucket"),
			required("ExpectedBucketOwner", bucketOwner, "the account that owns the bucket"),
			required("CompressionType", enum("S3CompressionType", "NONE", "GZIP", "ZSTD"), "object compression"),
			optional("OutputKeyTemplate", &shape.Shape{Kind: shape.String, Name: "OutputKeyTemplate", Bounds: shape.Between(1, 1024)}, "template for object keys"),
			optional("StorageClass", enum("S3StorageClass", "STANDARD", "INTELLIGENT_TIERING", "GLACIER_IR"), "object compression"),
		), "the bucket and object format"),
		optional("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery"),
		optional("DeadLetterQueueS3Configuration", deadLetters, "the bucket for records that cannot be delivered"),
	)

	toTables = input("S3TablesDestinationConfiguration",
		required("DeadLetterQueueS3Configuration", deadLetters, "the bucket for records that cannot be delivered"),
		required("S3TablesConfigurationList", one("S3TablesConfigurationList", input("S3TablesConfiguration",
			required("TableBucketARN", tableBucketARN, "the bucket's name is the warehouse requested from the nodes' Iceberg catalog"),
			required("Namespace", tableName, "the namespace, which must exist"),
			required("TableName", tableName, "the table to create"),
			required("CompressionType", enum("S3TablesCompressionType", "NONE", "ZSTD", "SNAPPY"), "data file compression"),
			optional("PartitionSpec", input("PartitionSpec",
				required("PartitionFields", &shape.Shape{Kind: shape.List, Name: "PartitionFieldList", Bounds: shape.Between(1, 10), Element: input("PartitionField",
					required("SourceName", sourceColumn, "a timestamp column"),
					required("Transform", enum("PartitionTransform", "TIME_HOUR"), "the partition transform"),
				)}, "the partition fields"),
			), "how the table is partitioned"),
		)), "the table"),
		optional("DataFreshnessInSeconds", freshness, "how long records may be buffered before delivery"),
	)
)

// one is a list that has exactly one element.
func one(name string, element *shape.Shape) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Name: name, Bounds: shape.Between(1, 1), Element: element}
}
