package s3api

import "net/http"

// operations returns the table from which requests are routed and docs/reference/api/buckets.md is generated.
func operations() []operation {
	const (
		bucket  = " /{Bucket}"
		object  = " /{Bucket}/{Key+}"
		tags    = " /v20180820/tags/{Arn+}"
		listing = "prefix delimiter encoding-type "
		reading = "versionId partNumber response-cache-control response-content-disposition response-content-encoding " +
			"response-content-language response-content-type response-expires"
		writing = "meta-* tagging acl storage-class server-side-encryption server-side-encryption-aws-kms-key-id " +
			"server-side-encryption-bucket-key-enabled server-side-encryption-context "
		copying = "copy-source copy-source-if-* source-expected-bucket-owner "
		// These two concern archived and locked objects, of which there are none.
		optional = "optional-object-attributes"
		bypass   = "bypass-governance-retention"
	)
	setting := func(name, selector, action string, serve func(*call) error) operation {
		return operation{name: name, route: "GET" + bucket + "?" + selector, action: action, serve: serve}
	}
	all := []operation{
		{"ListBuckets", "GET /", "ListAllMyBuckets", "prefix bucket-region max-buckets continuation-token", "", noBucket, (*call).listBuckets},
		{"CreateBucket", "PUT" + bucket, "", "", "acl object-ownership bucket-object-lock-enabled bucket-namespace", noBucket, (*call).createBucket},
		{"HeadBucket", "HEAD" + bucket, "ListBucket", "", "", unaudited, (*call).headBucket},
		{"DeleteBucket", "DELETE" + bucket, "", "", "", noContent, (*call).deleteBucket},

		{"ListObjects", "GET" + bucket, "ListBucket", listing + "max-keys marker", optional, unaudited, (*call).listObjects},
		{"ListObjectsV2", "GET" + bucket + "?list-type=2", "ListBucket", listing + "max-keys continuation-token start-after fetch-owner", optional, unaudited, (*call).listObjectsV2},
		{"ListObjectVersions", "GET" + bucket + "?versions", "ListBucketVersions", listing + "max-keys key-marker version-id-marker", optional, unaudited, (*call).listVersions},

		{"PutObject", "PUT" + object, "", "", writing, streams, (*call).putObject},
		{"CopyObject", "PUT" + object, "PutObject", "", writing + copying + "metadata-directive tagging-directive", copies, (*call).copyObject},
		{"GetObject", "GET" + object, "", reading, "", unaudited, (*call).getObject},
		{"HeadObject", "HEAD" + object, "GetObject", reading, "", unaudited, (*call).getObject},
		{"DeleteObject", "DELETE" + object, "", "versionId", bypass, noContent, (*call).deleteObject},
		{"DeleteObjects", "POST" + bucket + "?delete", "DeleteObject", "", bypass, perKey, (*call).deleteObjects},

		{"CreateMultipartUpload", "POST" + object + "?uploads", "PutObject", "", writing, 0, (*call).createUpload},
		{"UploadPart", "PUT" + object + "?uploadId", "PutObject", "partNumber", "", streams | unaudited, (*call).uploadPart},
		{"UploadPartCopy", "PUT" + object + "?uploadId", "PutObject", "partNumber", copying + "copy-source-range", copies | unaudited, (*call).copyPart},
		{"CompleteMultipartUpload", "POST" + object + "?uploadId", "PutObject", "", "mp-object-size", 0, (*call).completeUpload},
		{"AbortMultipartUpload", "DELETE" + object + "?uploadId", "", "", "", noContent, (*call).abortUpload},
		{"ListParts", "GET" + object + "?uploadId", "ListMultipartUploadParts", "max-parts part-number-marker", "", unaudited, (*call).listParts},
		{"ListMultipartUploads", "GET" + bucket + "?uploads", "ListBucketMultipartUploads", listing + "max-uploads key-marker upload-id-marker", "", unaudited, (*call).listUploads},

		{"GetObjectTagging", "GET" + object + "?tagging", "", "versionId", "", unaudited, (*call).getObjectTags},
		{"PutObjectTagging", "PUT" + object + "?tagging", "", "versionId", "", 0, (*call).putObjectTags},
		{"DeleteObjectTagging", "DELETE" + object + "?tagging", "", "versionId", "", noContent, (*call).deleteObjectTags},
		{"GetBucketTagging", "GET" + bucket + "?tagging", "", "", "", 0, (*call).getBucketTags},
		{"PutBucketTagging", "PUT" + bucket + "?tagging", "", "", "", noContent, (*call).putBucketTags},
		{"DeleteBucketTagging", "DELETE" + bucket + "?tagging", "PutBucketTagging", "", "", noContent, (*call).deleteBucketTags},
		{"ListTagsForResource", "GET" + tags, "", "", "", control, (*call).listResourceTags},
		{"TagResource", "POST" + tags, "", "", "", control | noContent, (*call).tagResource},
		{"UntagResource", "DELETE" + tags, "", "tagKeys", "", control | noContent, (*call).untagResource},

		{"GetObjectAcl", "GET" + object + "?acl", "", "versionId", "", unaudited, onObject("GetObjectVersionAcl", (*call).getACL)},
		{"PutObjectAcl", "PUT" + object + "?acl", "", "versionId", "acl", 0, onObject("PutObjectVersionAcl", (*call).putACL)},
		{"PutBucketAcl", "PUT" + bucket + "?acl", "", "", "acl", 0, (*call).putACL},
		setting("GetBucketAcl", "acl", "", (*call).getACL),
		setting("GetBucketLocation", "location", "", (*call).getLocation),
		setting("GetBucketNotificationConfiguration", "notification", "GetBucketNotification", document("NotificationConfiguration")),
		{"PutBucketNotificationConfiguration", "PUT" + bucket + "?notification", "PutBucketNotification", "", "skip-destination-validation", 0, (*call).putNotification},
		setting("GetBucketWebsite", "website", "", notConfigured("NoSuchWebsiteConfiguration")),
		setting("GetBucketReplication", "replication", "GetReplicationConfiguration", notConfigured("ReplicationConfigurationNotFoundError")),
		setting("GetObjectLockConfiguration", "object-lock", "GetBucketObjectLockConfiguration", notConfigured("ObjectLockConfigurationNotFoundError")),

		setting("GetBucketPolicy", "policy", "", (*call).getPolicy),
		{"PutBucketPolicy", "PUT" + bucket + "?policy", "", "", "confirm-remove-self-bucket-access", noContent, (*call).putPolicy},
		{"DeleteBucketPolicy", "DELETE" + bucket + "?policy", "", "", "", noContent, (*call).deletePolicy},
		setting("GetBucketLifecycleConfiguration", "lifecycle", "GetLifecycleConfiguration", (*call).getLifecycle),
		{"PutBucketLifecycleConfiguration", "PUT" + bucket + "?lifecycle", "PutLifecycleConfiguration", "", transitionMinimum, 0, (*call).putLifecycle},
		{"DeleteBucketLifecycle", "DELETE" + bucket + "?lifecycle", "PutLifecycleConfiguration", "", "", noContent, (*call).deleteLifecycle},
	}
	return append(all, configurationOperations()...)
}

// document serves a setting that always has its default value.
func document(root string) func(*call) error {
	return func(c *call) error { return c.reply(group(root)) }
}

// notConfigured serves a setting that no bucket has.
func notConfigured(code string) func(*call) error {
	return func(*call) error {
		return fail(http.StatusNotFound, code, "The bucket has no such configuration, and Runnel does not support one.")
	}
}
