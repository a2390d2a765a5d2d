package firehose

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestDynamicPartitioning(t *testing.T) {
	const (
		enabled  = `"DynamicPartitioningConfiguration": {"Enabled": true, "RetryOptions": {"DurationInSeconds": 7}}`
		prefixes = `"Prefix": "!{partitionKeyFromQuery:c}/", "ErrorOutputPrefix": "failed/!{firehose:error-output-type}/"`
		query    = `"ProcessingConfiguration": {"Enabled": true, "Processors": [{"Type": "MetadataExtraction", "Parameters": [{"ParameterName": "MetadataExtractionQuery", "ParameterValue": "{c: .c}"}]}]}`
		small    = `"BufferingHints": {"SizeInMBs": 63, "IntervalInSeconds": 0}`
	)
	c := newClient(t)
	create := func(name string, parts ...string) string {
		return `{"DeliveryStreamName": "` + name + `", "ExtendedS3DestinationConfiguration": {` + strings.Join(append(parts, bucket), ", ") + `}}`
	}
	for words, body := range map[string]string{
		"Prefix must contain":                       create("a", enabled, query),
		"when Dynamic Partitioning is enab":         create("a", prefixes, query),
		"requires the processor MetadataExtraction": create("a", enabled, prefixes),
		"at least 64":                               create("a", enabled, prefixes, query, small),
		"ErrorOutputPrefix cannot be null":          create("a", enabled, query, `"Prefix": "!{partitionKeyFromQuery:c}/"`),
		"ErrorOutputPrefix cannot contain":          create("a", enabled, query, `"Prefix": "!{partitionKeyFromQuery:c}/", "ErrorOutputPrefix": "!{partitionKeyFromQuery:c}/!{firehose:error-output-type}/"`),
	} {
		c.refused("CreateDeliveryStream", body, "InvalidArgumentException", words)
	}
	c.do("CreateDeliveryStream", create("a", enabled, prefixes, query))
	c.do("CreateDeliveryStream", create("plain"))
	update := func(name, version, rest string) string {
		return `{"DeliveryStreamName": "` + name + `", "CurrentDeliveryStreamVersionId": "` + version + `", "DestinationId": "destinationId-000000000001", "ExtendedS3DestinationUpdate": {` + rest + `}}`
	}
	c.refused("UpdateDestination", update("a", "1", `"DynamicPartitioningConfiguration": {"Enabled": false}`), "InvalidArgumentException", "cannot be disabled")
	c.refused("UpdateDestination", update("plain", "1", enabled), "InvalidArgumentException", "only be enabled when a delivery stream is created")
	c.do("UpdateDestination", update("plain", "1", `"DynamicPartitioningConfiguration": {"Enabled": false}`))
	c.do("UpdateDestination", update("a", "1", `"Prefix": "x/!{partitionKeyFromQuery:c}/"`))
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	to := d["Destinations"].([]any)[0].(map[string]any)["ExtendedS3DestinationDescription"].(map[string]any)
	got, err := json.Marshal([]any{to["Prefix"], to["BufferingHints"], to["DynamicPartitioningConfiguration"]})
	if want := `["x/!{partitionKeyFromQuery:c}/",{"IntervalInSeconds":300,"SizeInMBs":64},{"Enabled":true,"RetryOptions":{"DurationInSeconds":7}}]`; err != nil || string(got) != want {
		t.Errorf("described as %s, want %s", got, want)
	}
}
