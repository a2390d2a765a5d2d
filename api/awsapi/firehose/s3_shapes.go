package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

const (
	noEncryption = "NoEncryption"
	disabled     = "Disabled"
	enabled      = "Enabled"
)

// The shapes of a bucket as a destination.
var (
	bufferingHints = shapes.Structure("BufferingHints",
		shapes.Optional("SizeInMBs", shapes.Integer(1, 128), "buffer size that triggers delivery, 5 by default"),
		shapes.Optional("IntervalInSeconds", shapes.Integer(0, 900), "buffer age that triggers delivery, 300 by default"),
	)
	compression = shapes.Enum("UNCOMPRESSED", "GZIP", "ZIP", "Snappy", "HADOOP_SNAPPY", "ZSTD")
	encryption  = shapes.Structure("EncryptionConfiguration",
		shapes.Optional("NoEncryptionConfig", shapes.Enum(noEncryption), "objects are not encrypted"),
		shapes.Optional("KMSEncryptionConfig", shapes.Structure("KMSEncryptionConfig", shapes.Required("AWSKMSKeyARN", kmsKeyARN, "the key")), "the object store encrypts objects with a KMS key"),
	)
	logging = shapes.Structure("CloudWatchLoggingOptions",
		shapes.Optional("Enabled", boolean, "if false, errors go to the log group `/aws/kinesisfirehose/NAME`"),
		shapes.Optional("LogGroupName", shapes.Text(0, 512), "created if it is missing"),
		shapes.Optional("LogStreamName", shapes.Text(0, 512), "created if it is missing"),
	)
	partitioning = shapes.Structure("DynamicPartitioningConfiguration",
		shapes.Optional("Enabled", boolean, "use partition keys from the records in the prefix"),
		shapes.Optional("RetryOptions", retryOptions, "stored and returned; writes to a bucket are retried until the records expire"),
	)
	extension = shapes.Matching(0, 128, shape.Regexp(`^$|\.[0-9a-z!\-_.*'()]+`, ".json.gz", "gz"))
	timeZone  = shapes.Matching(0, 50, shape.Regexp(`^$|[a-zA-Z/_]+`, "Europe/Berlin", "+1"))
)

// s3Members are those of a bucket.
func s3Members(update bool) []shape.Member {
	member := demand(update)
	return []shape.Member{
		member("RoleARN", roleARN, roleDoc),
		member("BucketARN", bucketARN, "the bucket"),
		shapes.Optional("Prefix", prefix, "prefix of object names; may contain expressions"),
		shapes.Optional("ErrorOutputPrefix", prefix, "prefix of the objects that hold dead-lettered records"),
		shapes.Optional("BufferingHints", bufferingHints, "when buffered records are delivered"),
		shapes.Optional("CompressionFormat", compression, "object compression; ZSTD is a Runnel extension"),
		shapes.Optional("EncryptionConfiguration", encryption, "server-side encryption by the object store"),
		shapes.Optional("CloudWatchLoggingOptions", logging, "where errors are logged"),
	}
}

// extendedMembers are those with the ones that came later.
func extendedMembers(update bool) []shape.Member {
	backup, configuration := "S3BackupConfiguration", shapes.Structure("S3DestinationConfiguration", s3Members(false)...)
	if update {
		backup, configuration = "S3BackupUpdate", shapes.Structure("S3DestinationUpdate", s3Members(true)...)
	}
	return append(s3Members(update),
		shapes.Optional("ProcessingConfiguration", processors, "processors"),
		shapes.Optional("S3BackupMode", shapes.Enum(disabled, enabled), "Enabled also backs up every source record, and cannot be disabled later"),
		shapes.Optional(backup, configuration, "the backup bucket"),
		shapes.Optional("DataFormatConversionConfiguration", conversion, "converts records to Parquet or ORC"),
		shapes.Optional("DynamicPartitioningConfiguration", partitioning, "writes one object per partition; can be enabled only at creation"),
		shapes.Optional("FileExtension", extension, "suffix of object names; replaces the compression format's extension"),
		shapes.Optional("CustomTimeZone", timeZone, "time zone for timestamps in object names, UTC by default"),
	)
}
