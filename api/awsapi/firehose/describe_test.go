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
