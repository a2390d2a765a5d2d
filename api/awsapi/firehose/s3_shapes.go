package firehose

import "github.com/runnel-io/runnel/api/awsapi/shape"

const (
	noEncryption = "NoEncryption"
	disabled     = "Disabled"
	enabled      = "Enabled"
)

// The shapes of a bucket as a destination.
var (
	bufferingHints = input("BufferingHints",
		optional("SizeInMBs", integer("SizeInMBs", 1, 128), "buffer size that triggers delivery, 5 by default"),
		optional("IntervalInSeconds", integer("IntervalInSeconds", 0, 900), "buffer age that triggers delivery, 300 by default"),
	)
	compression = enum("CompressionFormat", "UNCOMPRESSED", "GZIP", "ZIP", "Snappy", "HADOOP_SNAPPY", "ZSTD")
	encryption  = input("EncryptionConfiguration",
		optional("NoEncryptionConfig", enum("NoEncryptionConfig", noEncryption), "objects are not encrypted"),
		optional("KMSEncryptionConfig", input("KMSEncryptionConfig", required("AWSKMSKeyARN", kmsKeyARN, "the key")), "the object store encrypts objects with a KMS key"),
	)
	logging = input("CloudWatchLoggingOptions",
		optional("Enabled", boolean, "stored and returned; errors appear in the delivery status and the node's log"),
		optional("LogGroupName", text("LogGroupName", 0, 512), "stored and returned, but not used"),
		optional("LogStreamName", text("LogStreamName", 0, 512), "stored and returned, but not used"),
	)
	partitioning = input("DynamicPartitioningConfiguration",
		optional("Enabled", boolean, "use partition keys from the records in the prefix"),
		optional("RetryOptions", retryOptions, "stored and returned; writes to a bucket are retried until the records expire"),
	)
	extension = &shape.Shape{
		Kind: shape.String, Name: "FileExtension", Bounds: shape.Between(0, 128), Pattern: shape.Regexp(`^$|\.[0-9a-z!\-_.*'()]+`, ".json.gz", "gz"),
	}
	timeZone = &shape.Shape{
		Kind: shape.String, Name: "CustomTimeZone", Bounds: shape.Between(0, 50), Pattern: shape.Regexp(`^$|[a-zA-Z/_]+`, "Europe/Berlin", "+1"),
	}
)

// s3Members are those of a bucket.
func s3Members(update bool) []shape.Member {
	member := demand(update)
	return []shape.Member{
		member("RoleARN", roleARN, "stored and returned; the node's own credentials are used"),
		member("BucketARN", bucketARN, "the bucket"),
		optional("Prefix", prefix, "prefix of object names; may contain expressions"),
		optional("ErrorOutputPrefix", prefix, "prefix of the objects that hold dead-lettered records"),
		optional("BufferingHints", bufferingHints, "when buffered records are delivered"),
		optional("CompressionFormat", compression, "object compression; ZSTD is a Runnel extension"),
		optional("EncryptionConfiguration", encryption, "server-side encryption by the object store"),
		optional("CloudWatchLoggingOptions", logging, "stored and returned, but not used"),
	}
}

// extendedMembers are those with the ones that came later.
func extendedMembers(update bool) []shape.Member {
	backup, configuration := "S3BackupConfiguration", input("S3DestinationConfiguration", s3Members(false)...)
	if update {
		backup, configuration = "S3BackupUpdate", input("S3DestinationUpdate", s3Members(true)...)
	}
	return append(s3Members(update),
		optional("ProcessingConfiguration", processors, "processors"),
		optional("S3BackupMode", enum("S3BackupMode", disabled, enabled), "Enabled also backs up every source record, and cannot be disabled later"),
		optional(backup, configuration, "the backup bucket"),
		optional("DataFormatConversionConfiguration", conversion, "converts records to Parquet or ORC"),
		optional("DynamicPartitioningConfiguration", partitioning, "writes one object per partition; can be enabled only at creation"),
		optional("FileExtension", extension, "suffix of object names; replaces the compression format's extension"),
		optional("CustomTimeZone", timeZone, "time zone for timestamps in object names, UTC by default"),
	)
}
