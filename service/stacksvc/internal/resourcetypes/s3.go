package resourcetypes

import (
	"cmp"
	"net/url"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const (
	transitionSchema    = "{StorageClass! TransitionDate TransitionInDays:int}"
	oldTransitionSchema = "{StorageClass! TransitionInDays!:int NewerNoncurrentVersions:int}"
	bucketSchema        = `BucketName AccessControl(Private|BucketOwnerFullControl|BucketOwnerRead|LogDeliveryWrite)
		VersioningConfiguration{Status!(Enabled|Suspended)} OwnershipControls{Rules![{ObjectOwnership}]}
		PublicAccessBlockConfiguration{BlockPublicAcls:bool BlockPublicPolicy:bool IgnorePublicAcls:bool RestrictPublicBuckets:bool}
		BucketEncryption{ServerSideEncryptionConfiguration![{
			BucketKeyEnabled:bool BlockedEncryptionTypes{EncryptionType[]} ServerSideEncryptionByDefault{SSEAlgorithm! KMSMasterKeyID}}]}
		LifecycleConfiguration{TransitionDefaultMinimumObjectSize Rules![{
			Id Status!(Enabled|Disabled) Prefix TagFilters[{Key! Value!}] ObjectSizeGreaterThan:int ObjectSizeLessThan:int
			ExpirationDate ExpirationInDays:int ExpiredObjectDeleteMarker:bool AbortIncompleteMultipartUpload{DaysAfterInitiation!:int}
			NoncurrentVersionExpiration{NoncurrentDays!:int NewerNoncurrentVersions:int} NoncurrentVersionExpirationInDays:int
			Transition` + transitionSchema + ` Transitions[` + transitionSchema + `]
			NoncurrentVersionTransition` + oldTransitionSchema + ` NoncurrentVersionTransitions[` + oldTransitionSchema + `]}]}
		-NotificationConfiguration -ObjectLockEnabled -ObjectLockConfiguration -ReplicationConfiguration -WebsiteConfiguration
		CorsConfiguration{CorsRules![{Id AllowedHeaders[] AllowedMethods![] AllowedOrigins![] ExposedHeaders[] MaxAge:int}]}
		LoggingConfiguration{DestinationBucketName LogFilePrefix} AccelerateConfiguration{AccelerationStatus!(Enabled|Suspended)}` + tagList
)

func bucketTags() *tagging {
	return &tagging{list: "GetBucketTagging", listed: "TagSet.Tag", target: "Bucket", source: "name", replace: func(s *step, tags props.Tags) {
		s.do("PutBucketTagging", object{"Bucket": s.name, "Tagging": object{"TagSet": object{"Tag": tags.Pairs("Key", "Value")}}})
	}}
}

func s3Bucket() kind {
	return kind{
		api: "s3", properties: bucketSchema, inert: "IntelligentTieringConfigurations MetricsConfigurations",
		name: naming{path: "BucketName", maxLength: 63, lower: true}, tags: bucketTags(), attributes: "Arn DomainName RegionalDomainName DualStackDomainName",
		check: func(c *checker) {
			// An object store may honor encryption and versioning. If it does not, the call asks for consent.
			c.promiseIf(!c.realBuckets && c.p.Has("BucketEncryption"), "BucketEncryption", unkept.BucketEncryption)
			c.promiseIf(c.p.Has("LoggingConfiguration"), "LoggingConfiguration", unkept.BucketLogging)
			c.promiseIf(!c.realBuckets && c.p.Text("VersioningConfiguration.Status") == "Enabled", "VersioningConfiguration", unkept.BucketVersioning)
		},
		derive: func(s *step) object {
			regional := s.call.Caller.Region + ".amazonaws.com"
			return object{
				"Arn": awsarn.S3 + s.name, "DomainName": s.name + ".s3.amazonaws.com",
				"RegionalDomainName": s.name + ".s3." + regional, "DualStackDomainName": s.name + ".s3.dualstack." + regional,
			}
		},
		read: func(s *step) object {
			found := s.try("GetBucketTagging", object{"Bucket": s.name}, hasCode("NoSuchBucket"))
			if s.ignore(hasCode("NoSuchTagSet")) {
				return object{}
			}
			return found
		},
		create: func(s *step) {
			s.do("CreateBucket", object{"Bucket": s.name, "CreateBucketConfiguration": object{"Tags": object{"Tag": s.tags().Pairs("Key", "Value")}}})
		},
		configure: configureBucket,
		remove:    func(s *step) { s.do("DeleteBucket", object{"Bucket": s.name}) },
	}
}

// configureBucket makes no call for AccessControl: each supported value leaves the bucket private.
func configureBucket(s *step) {
	bucket := object{"Bucket": s.name}
	var encryption, lifecycle, cors []any
	for _, rule := range s.p.Objects("CorsConfiguration.CorsRules") {
		cors = append(cors, renamed(rule, "Id", "ID", "AllowedHeaders", "AllowedHeader", "AllowedMethods", "AllowedMethod",
			"AllowedOrigins", "AllowedOrigin", "ExposedHeaders", "ExposeHeader", "MaxAge", "MaxAgeSeconds"))
	}
	for _, rule := range s.p.Objects("BucketEncryption.ServerSideEncryptionConfiguration") {
		encryption = append(encryption, renamed(rule, "ServerSideEncryptionByDefault", "ApplyServerSideEncryptionByDefault"))
	}
	for _, rule := range s.p.Objects("LifecycleConfiguration.Rules") {
		lifecycle = append(lifecycle, lifecycleRule(rule))
	}
	s.putOrDelete("PublicAccessBlockConfiguration", "PutPublicAccessBlock", "DeletePublicAccessBlock", bucket, s.p.Pick("PublicAccessBlockConfiguration"))
	s.putOrDelete("OwnershipControls", "PutBucketOwnershipControls", "DeleteBucketOwnershipControls", bucket,
		object{"OwnershipControls": object{"Rule": s.p.Get("OwnershipControls.Rules")}})
	s.putOrDelete("BucketEncryption", "PutBucketEncryption", "DeleteBucketEncryption", bucket,
		object{"ServerSideEncryptionConfiguration": object{"Rule": encryption}})
	s.putOrDelete("CorsConfiguration", "PutBucketCors", "DeleteBucketCors", bucket, object{"CORSConfiguration": object{"CORSRule": cors}})
	if s.changed("LoggingConfiguration") {
		status := object{}
		if to := s.p.Object("LoggingConfiguration"); to != nil {
			status["LoggingEnabled"] = object{"TargetBucket": cmp.Or(to.Text("DestinationBucketName"), s.name), "TargetPrefix": to.Text("LogFilePrefix")}
		}
		s.do("PutBucketLogging", bucket.With(object{"BucketLoggingStatus": status}))
	}
	if s.changed("AccelerateConfiguration") {
		status := cmp.Or(s.p.Text("AccelerateConfiguration.AccelerationStatus"), "Suspended")
		s.do("PutBucketAccelerateConfiguration", bucket.With(object{"AccelerateConfiguration": object{"Status": status}}))
	}
	if s.changed("VersioningConfiguration") {
		status := cmp.Or(s.p.Text("VersioningConfiguration.Status"), "Suspended")
		s.do("PutBucketVersioning", bucket.With(object{"VersioningConfiguration": object{"Status": status}}))
	}
	s.putOrDelete("LifecycleConfiguration", "PutBucketLifecycleConfiguration", "DeleteBucketLifecycle", bucket, object{
		"LifecycleConfiguration":                       object{"Rule": lifecycle},
		"x-amz-transition-default-minimum-object-size": s.p.Get("LifecycleConfiguration.TransitionDefaultMinimumObjectSize"),
	})
}

func s3BucketPolicy() kind {
	put := func(s *step) {
		s.do("PutBucketPolicy", object{"Bucket": s.name, "Policy": []byte(s.p.Text("PolicyDocument"))})
	}
	return kind{
		api: "s3", properties: "Bucket! PolicyDocument!:json", name: naming{path: "Bucket"},
		content: policyIn("PolicyDocument"), parent: func(s *step) string { return s.markOf(bucketTags(), s.name) },
		read:   func(s *step) object { return policy(s.find("GetBucketPolicy", s.p.Pick("Bucket"))) },
		create: put, update: put, remove: calls("DeleteBucketPolicy", "Bucket"),
	}
}

// s3AutoDeleteObjects does the work of the CDK's handler. The CDK removes the bucket's tag when the application
// turns the option off, and the objects must then survive the removal of this resource.
func s3AutoDeleteObjects() kind {
	return kind{
		api: "s3", properties: "ServiceToken BucketName!", name: naming{path: "BucketName"},
		configure: func(s *step) {
			if s.old == nil {
				s.setNote(noteParent, props.Text(s.listTags(bucketTags(), s.name)[ownerTag]))
			}
		},
		remove: func(s *step) {
			if s.note(noteParent) == "" {
				return
			}
			if tags := s.listTags(bucketTags(), s.name); tags[ownerTag] == s.note(noteParent) && tags["aws-cdk:auto-delete-objects"] == "true" {
				emptyBucket(s)
			}
		},
	}
}

func emptyBucket(s *step) {
	for input := (object{"Bucket": s.name, "encoding-type": "url"}); ; {
		page := s.find("ListObjectsV2", input)
		for _, listed := range page.Objects("Contents") {
			key, _ := url.QueryUnescape(listed.Text("Key")) // XML cannot carry every key, so DeleteObjects would not do
			s.do("DeleteObject", object{"Bucket": s.name, "Key": key})
		}
		if input["continuation-token"] = page["NextContinuationToken"]; !page.Bool("IsTruncated") {
			return
		}
	}
}

// lifecycleRule translates a template's flat rule into the API's nested one.
func lifecycleRule(rule object) object {
	out := renamed(rule.Pick("Id Status AbortIncompleteMultipartUpload NoncurrentVersionExpiration"), "Id", "ID")
	filter := renamed(rule.Pick("Prefix TagFilters ObjectSizeGreaterThan ObjectSizeLessThan"), "TagFilters", "Tag")
	if out["Filter"] = filter; len(filter) > 1 || len(filter.List("Tag")) > 1 {
		out["Filter"] = object{"And": filter}
	}
	expiration := rule.Pick("ExpirationDate ExpirationInDays")
	if rule.Bool("ExpiredObjectDeleteMarker") {
		expiration["ExpiredObjectDeleteMarker"] = true
	}
	if len(expiration) > 0 {
		out["Expiration"] = renamed(expiration, "ExpirationDate", "Date", "ExpirationInDays", "Days")
	}
	if days := rule["NoncurrentVersionExpirationInDays"]; days != nil {
		out["NoncurrentVersionExpiration"] = object{"NoncurrentDays": days}
	}
	for name, days := range map[string]string{"Transition": "Days", "NoncurrentVersionTransition": "NoncurrentDays"} {
		for _, transition := range append(rule.Objects(name), rule.Objects(name+"s")...) {
			out[name] = append(out.List(name), renamed(transition, "TransitionDate", "Date", "TransitionInDays", days))
		}
	}
	return out
}
