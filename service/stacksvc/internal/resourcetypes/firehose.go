package resourcetypes

import (
	"strings"

	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/translate"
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
		wanted = wanted.Reset(old, translate.DestinationDefaults(name))
		translate.CompleteHints(name, wanted)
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
