package firehose

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

// Terraform compares descriptions with its configuration, so they must have what was set and no more.

func TestDocumentIDsAreDescribedIfGiven(t *testing.T) {
	const configuration = `{"ClusterEndpoint": "https://example.com", "IndexName": "i", ` + backupBucket + `}`
	const ids = `"DocumentIdOptions":{"DefaultDocumentIdFormat":"FIREHOSE_DEFAULT"}`
	if _, got := created(t, definition.OpenSearch, configuration); strings.Contains(got, "DocumentIdOptions") {
		t.Errorf("described as %s", got)
	}
	if _, got := created(t, definition.OpenSearch, configuration, `{`+ids+`}`); !strings.Contains(got, ids) {
		t.Errorf("described as %s", got)
	}
}

func TestEmptyProcessingIsDescribedIfGiven(t *testing.T) {
	const empty = `"ProcessingConfiguration":{"Enabled":false,"Processors":[]}`
	if _, got := created(t, "ExtendedS3", `{`+bucket+`, `+empty+`}`); !strings.Contains(got, empty) {
		t.Errorf("described as %s", got)
	}
}

func TestDisabledSettingsAreDescribed(t *testing.T) {
	const (
		partitions    = `"DynamicPartitioningConfiguration":{"Enabled":false,"RetryOptions":{"DurationInSeconds":7}}`
		table         = `"SchemaConfiguration":{"DatabaseName":"db","TableName":"t"}`
		configuration = `{` + bucket + `, ` + partitions + `, "DataFormatConversionConfiguration": {"Enabled": false, ` + table + `,
			"OutputFormatConfiguration": {"Serializer": {"OrcSerDe": {}}}}}`
	)
	c, got := created(t, "ExtendedS3", configuration)
	for _, want := range []string{partitions, table, `"DataFormatConversionConfiguration":{"Enabled":false,`, "OrcSerDe", `"SizeInMBs":5`} {
		if !strings.Contains(got, want) {
			t.Errorf("described as %s, without %s", got, want)
		}
	}
	if b := mustDecode(t, c.f.streams["a"].Definition).S3; b.Conversion != nil || b.Partitions != nil {
		t.Errorf("disabled settings are in effect: %+v", b)
	}
	c, _ = created(t, "ExtendedS3", configuration, `{"DataFormatConversionConfiguration": {"Enabled": true}}`)
	if b := mustDecode(t, c.f.streams["a"].Definition).S3; b.Conversion == nil || b.Conversion.Table != "t" || b.Disabled.Conversion != nil {
		t.Errorf("the conversion is not enabled: %+v", b)
	}
	if _, got := created(t, "ExtendedS3", configuration, `{"DataFormatConversionConfiguration": {"Enabled": false}}`); strings.Contains(got, "DataFormatConversion") {
		t.Errorf("the conversion is not removed: %s", got)
	}
}

// Terraform sends empty values for arguments that are not set.
func TestEmptyValuesMeanNotSet(t *testing.T) {
	for _, c := range []struct{ kind, members, absent string }{
		{"HttpEndpoint", `"EndpointConfiguration": {"Url": "https://example.com", "Name": ""}, ` + backupBucket, `"Name"`},
		{"Iceberg", `"RoleARN": "arn:aws:iam::000000000000:role/r", "CatalogConfiguration": {}, ` + backupBucket + `,
			"DestinationTableConfigurationList": [{"DestinationDatabaseName": "db", "DestinationTableName": "t", "S3ErrorOutputPrefix": ""}]`, "S3ErrorOutputPrefix"},
		{"ExtendedS3", bucket + `, "DataFormatConversionConfiguration": {"SchemaConfiguration": {"DatabaseName": "db", "TableName": "t"},
			"OutputFormatConfiguration": {"Serializer": {"OrcSerDe": {"BloomFilterColumns": []}}}}`, "BloomFilterColumns"},
	} {
		if _, got := created(t, c.kind, "{"+c.members+"}"); strings.Contains(got, c.absent) {
			t.Errorf("%s is described as %s", c.kind, got)
		}
	}
}
