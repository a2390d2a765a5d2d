package s3api

import "github.com/runnel-io/runnel/service/internal/bucketclaim"

const ownerEnforced = "BucketOwnerEnforced"

var (
	ownerships     = []string{ownerEnforced, "BucketOwnerPreferred", "ObjectWriter"}
	encryptions    = []string{"AES256", "aws:kms", "aws:kms:dsse"}
	coldClasses    = []string{"STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER", "GLACIER_IR", "DEEP_ARCHIVE"}
	storageClasses = append([]string{standardClass, "REDUCED_REDUNDANCY"}, coldClasses...)
)

// configurations returns the settings of a bucket that are XML documents.
func configurations() []configuration {
	return []configuration{
		{
			setting: bucketclaim.PublicAccessBlock, name: "PublicAccessBlock", action: "BucketPublicAccessBlock",
			missing: "NoSuchPublicAccessBlockConfiguration",
			schema: structure("PublicAccessBlockConfiguration",
				flag("BlockPublicAcls"), flag("IgnorePublicAcls"), flag("BlockPublicPolicy"), flag("RestrictPublicBuckets")),
		},
		{
			setting: bucketclaim.Ownership, name: "BucketOwnershipControls", missing: "OwnershipControlsNotFoundError",
			schema: structure("OwnershipControls", required(structure("Rule", required(enum("ObjectOwnership", ownerships...))))),
		},
		{
			setting: bucketclaim.Encryption, name: "BucketEncryption", action: "EncryptionConfiguration",
			missing: "ServerSideEncryptionConfigurationNotFoundError",
			schema: structure("ServerSideEncryptionConfiguration", required(structure("Rule",
				structure("ApplyServerSideEncryptionByDefault", required(enum("SSEAlgorithm", encryptions...)), anyText("KMSMasterKeyID")),
				flag("BucketKeyEnabled"),
				structure("BlockedEncryptionTypes", repeated(enum("EncryptionType", "NONE", "SSE-C")))))),
		},
		{
			setting: bucketclaim.CORS, name: "BucketCors", action: "BucketCORS", missing: "NoSuchCORSConfiguration",
			schema: structure("CORSConfiguration", required(repeated(structure("CORSRule",
				anyText("ID"), required(repeated(anyText("AllowedOrigin"))),
				required(repeated(enum("AllowedMethod", "GET", "PUT", "HEAD", "POST", "DELETE"))),
				repeated(anyText("AllowedHeader")), repeated(anyText("ExposeHeader")), integer("MaxAgeSeconds", 0, 32))))),
		},
		{
			setting: bucketclaim.Versioning, name: "BucketVersioning",
			schema: structure("VersioningConfiguration", enum("Status", "Enabled", "Suspended"), enum("MfaDelete", "Disabled")),
		},
		{
			setting: bucketclaim.Logging, name: "BucketLogging",
			schema: structure("BucketLoggingStatus", structure("LoggingEnabled",
				required(anyText("TargetBucket")), anyText("TargetPrefix"), structure("TargetGrants"),
				structure("TargetObjectKeyFormat",
					structure("SimplePrefix"), structure("PartitionedPrefix", enum("PartitionDateSource", "EventTime", "DeliveryTime"))))),
		},
		{
			setting: bucketclaim.Accelerate, name: "BucketAccelerateConfiguration", action: "AccelerateConfiguration",
			schema: structure("AccelerateConfiguration", enum("Status", "Enabled", "Suspended")),
		},
		{
			setting: bucketclaim.RequestPayment, name: "BucketRequestPayment", initial: text("Payer", "BucketOwner"),
			schema: structure("RequestPaymentConfiguration", required(enum("Payer", "BucketOwner", "Requester"))),
		},
	}
}

func lifecycleSchema() schema {
	prefix, tag := anyText("Prefix"), structure("Tag", required(anyText("Key")), required(anyText("Value")))
	larger, smaller := integer("ObjectSizeGreaterThan", 0, 64), integer("ObjectSizeLessThan", 1, 64)
	class, newer := required(enum("StorageClass", coldClasses...)), integer("NewerNoncurrentVersions", 0, 32)
	return structure("LifecycleConfiguration", required(repeated(structure("Rule",
		anyText("ID"), required(enum("Status", "Enabled", "Disabled")), prefix,
		structure("Filter", prefix, tag, larger, smaller, structure("And", prefix, repeated(tag), larger, smaller)),
		structure("Expiration", date("Date"), integer("Days", 1, 32), flag("ExpiredObjectDeleteMarker")),
		structure("AbortIncompleteMultipartUpload", required(integer("DaysAfterInitiation", 1, 32))),
		repeated(structure("Transition", date("Date"), integer("Days", 0, 32), class)),
		structure("NoncurrentVersionExpiration", integer("NoncurrentDays", 1, 32), newer),
		repeated(structure("NoncurrentVersionTransition", integer("NoncurrentDays", 0, 32), newer, class)),
	))))
}
