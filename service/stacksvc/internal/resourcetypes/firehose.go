package resourcetypes

import (
	"strings"

	"github.com/runnel-io/runnel/internal/aws/unkept"
)

const deliveryEncryption = "DeliveryStreamEncryptionConfigurationInput"

func deliveryStream() kind {
	return kind{
		api: "Firehose_20150804", createdBy: "CreateDeliveryStream", properties: "DeliveryStreamName" + tagList + "*",
		replacedBy: `DeliveryStreamType KinesisStreamSourceConfiguration DirectPutSourceConfiguration
			IcebergDestinationConfiguration.CatalogConfiguration`,
		name: naming{path: "DeliveryStreamName", maxLength: 64}, attributes: "Arn=DeliveryStreamARN",
		status: "DeliveryStreamStatus DeliveryStreamEncryptionConfiguration.Status",
		check: func(c *checker) {
			for _, name := range c.p.Keys() {
				for _, bucket := range []string{"", ".S3Configuration", ".S3BackupConfiguration"} {
					path := name + bucket + ".EncryptionConfiguration.KMSEncryptionConfig"
					c.promiseIf(c.localBuckets && c.p.Has(path), path, unkept.BucketEncryption)
				}
			}
		},
		tags: &tagging{
			list: "ListTagsForDeliveryStream", add: "TagDeliveryStream", remove: "UntagDeliveryStream",
			target: "DeliveryStreamName", source: "name",
		},
		read:   reads("DescribeDeliveryStream", "DeliveryStreamName", "DeliveryStreamDescription"),
		create: func(s *step) { s.do("CreateDeliveryStream", s.tagged(s.p.With(destinations(s)))) },
		update: updateDeliveryStream, remove: calls("DeleteDeliveryStream", "DeliveryStreamName"),
	}
}

func updateDeliveryStream(s *step) {
	stream := s.p.Pick("DeliveryStreamName")
	if wanted := destinations(s); len(wanted) != 1 || s.changed(wanted.Keys()[0]) {
		for _, destination := range s.found.Objects("Destinations") {
			version := object{"CurrentDeliveryStreamVersionId": s.found["VersionId"], "DestinationId": destination["DestinationId"]}
			s.change("UpdateDestination", stream.With(version).With(wanted))
		}
	}
	if s.p.Has(deliveryEncryption) || s.found.Text("DeliveryStreamEncryptionConfiguration.Status") == "ENABLED" {
		s.putOrDelete(deliveryEncryption, "StartDeliveryStreamEncryption", "StopDeliveryStreamEncryption", stream, s.p.Pick(deliveryEncryption))
	}
}

// destinations returns the destination properties as the API needs them. A valid template has one.
func destinations(s *step) object {
	out := object{}
	for property := range s.p {
		name, ok := strings.CutSuffix(property, "DestinationConfiguration")
		if !ok {
			continue
		}
		wanted, old := s.p.Object(property), s.old.Object(property)
		if s.old != nil && strings.HasSuffix(name, "S3") { // a template may switch between the two forms
			name, old = "ExtendedS3", s.old.Object("S3DestinationConfiguration").With(s.old.Object("ExtendedS3DestinationConfiguration"))
		}
		wanted = wanted.Reset(old, destinationDefaults(name))
		completeHints(name, wanted)
		if name == "Redshift" {
			wanted["ClusterJDBCURL"] = warehouseURL(s, wanted.Text("ClusterJDBCURL"))
		}
		if s.old != nil && containsAny(strings.ToLower(name), "search") && !s.changed(property+".S3BackupMode") {
			delete(wanted, "S3BackupMode") // it is fixed at creation
		}
		out[name+"DestinationConfiguration"] = wanted
	}
	return out
}

// destinationDefaults returns the values that undo settings, because UpdateDestination keeps what it is not given.
func destinationDefaults(destination string) object {
	off, retrySeconds, backupMode := object{"Enabled": false}, 300, "FailedDataOnly"
	switch destination {
	case "Redshift":
		retrySeconds, backupMode = 3600, "Disabled"
	case "ExtendedS3":
		backupMode = "Disabled"
	case "Splunk":
		backupMode = "FailedEventsOnly"
	case "Elasticsearch", "Amazonopensearchservice", "AmazonOpenSearchServerless":
		backupMode = "FailedDocumentsOnly"
	}
	return object{
		"Prefix": "", "ErrorOutputPrefix": "", "FileExtension": "", "CustomTimeZone": "UTC", "CompressionFormat": "UNCOMPRESSED",
		"BufferingHints": object{}, "RequestConfiguration": object{}, "S3BackupMode": backupMode,
		"EncryptionConfiguration":  object{"NoEncryptionConfig": "NoEncryption"},
		"CloudWatchLoggingOptions": off, "ProcessingConfiguration": off, "SecretsManagerConfiguration": off,
		"DataFormatConversionConfiguration": off, "DynamicPartitioningConfiguration": off,
		"RetryOptions": object{"DurationInSeconds": retrySeconds}, "DurationInSeconds": retrySeconds,
		"IndexRotationPeriod": "OneDay", "TypeName": "", "DocumentIdOptions": object{"DefaultDocumentIdFormat": "FIREHOSE_DEFAULT"},
		"HECAcknowledgmentTimeoutInSeconds": 180, "AppendOnly": false, "DestinationTableConfigurationList": []any{},
	}
}

// completeHints fills in the buffering hints, of which a template may give one and the API needs both.
func completeHints(name string, destination object) {
	defaults := object{"SizeInMBs": 5, "IntervalInSeconds": 300}
	switch conversion := destination.Object("DataFormatConversionConfiguration"); {
	case name == "Splunk":
		defaults["IntervalInSeconds"] = 60
	case conversion != nil && conversion.Text("Enabled") != "false":
		defaults["SizeInMBs"] = 128
	case destination.Bool("DynamicPartitioningConfiguration.Enabled"):
		defaults["SizeInMBs"] = 64
	}
	if destination.Has("BufferingHints") {
		destination["BufferingHints"] = defaults.With(destination.Object("BufferingHints"))
	}
	for bucket := range destination.Pick("S3Configuration S3BackupConfiguration") {
		completeHints("S3", destination.Object(bucket))
	}
}
