package firehose

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

// created makes a delivery stream, changes it, and gives its description.
func created(t *testing.T, kind, configuration string, changes ...string) (c *client, description string) {
	t.Helper()
	c = newClient(t)
	c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", "`+kind+`DestinationConfiguration": `+configuration+`}`)
	for _, change := range changes {
		c.do("UpdateDestination", updateOf(kind, change))
	}
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	b, err := json.Marshal(d["Destinations"].([]any)[0].(map[string]any)[kind+"DestinationDescription"])
	if err != nil {
		t.Fatal(err)
	}
	return c, string(b)
}

func updateOf(kind, change string) string {
	return `{"DeliveryStreamName": "a", "CurrentDeliveryStreamVersionId": "1", "DestinationId": "destinationId-000000000001", "` + kind + `DestinationUpdate": ` + change + `}`
}

// rest is the end of a description, of what destinations have in common.
const rest = `"S3DestinationDescription":{"BucketARN":"arn:aws:s3:::b",` +
	`"BufferingHints":{"IntervalInSeconds":300,"SizeInMBs":5},"CloudWatchLoggingOptions":{"Enabled":false},"CompressionFormat":"UNCOMPRESSED",` +
	`"EncryptionConfiguration":{"NoEncryptionConfig":"NoEncryption"},"RoleARN":"arn:aws:iam::000000000000:role/r"}`

func TestSearch(t *testing.T) {
	const own = `"Username": "u", "Password": "hidden", "S3Configuration": {` + bucket + `}`
	for _, kind := range []string{definition.Elasticsearch, definition.OpenSearch} {
		c, got := created(t, kind, `{"ClusterEndpoint": "https://example.com", "IndexName": "i", "TypeName": "t", `+own+`}`,
			`{"ClusterEndpoint": "https://example.com/search", "DocumentIdOptions": {"DefaultDocumentIdFormat": "NO_DOCUMENT_ID"}}`)
		want := `{"BufferingHints":{"IntervalInSeconds":300,"SizeInMBs":5},"CloudWatchLoggingOptions":{"Enabled":false},"ClusterEndpoint":"https://example.com/search",` +
			`"DocumentIdOptions":{"DefaultDocumentIdFormat":"NO_DOCUMENT_ID"},"IndexName":"i","IndexRotationPeriod":"OneDay","RetryOptions":{"DurationInSeconds":300},` +
			`"S3BackupMode":"FailedDocumentsOnly",` + rest + `,"TypeName":"t"}`
		if got != want {
			t.Errorf("destination %s\nwant %s", got, want)
		}
		for change, words := range map[string]string{
			`{"S3BackupMode": "AllDocuments"}`:               "S3BackupMode",
			`{"DomainARN": "arn:aws:es:r:1:domain/logs"}`:    "URL as ClusterEndpoint",
			`{"ClusterEndpoint": "https://evil.example"}`:    "Password must be provided again",
			`{"ClusterEndpoint": "http://example.com"}`:      "Password must be provided again",
			`{"ClusterEndpoint": "https://u:p@example.com"}`: "",
			`{"IndexName": "Upper"}`:                         "not a valid index name",
		} {
			c.refused("UpdateDestination", updateOf(kind, change), "InvalidArgumentException", words)
		}
		c.refused("UpdateDestination", updateOf("Splunk", `{}`), "InvalidArgumentException", "Changing the destination type")
	}
	_, got := created(t, definition.OpenSearchServerless, `{"CollectionEndpoint": "http://example.com", "IndexName": "i", `+own+`}`, `{"IndexName": "j"}`)
	want := `{"BufferingHints":{"IntervalInSeconds":300,"SizeInMBs":5},"CloudWatchLoggingOptions":{"Enabled":false},"CollectionEndpoint":"http://example.com",` +
		`"IndexName":"j","RetryOptions":{"DurationInSeconds":300},"S3BackupMode":"FailedDocumentsOnly",` + rest + `}`
	if got != want {
		t.Errorf("destination %s\nwant %s", got, want)
	}
}

func TestSearchRefused(t *testing.T) {
	c := newClient(t)
	for configuration, words := range map[string]string{
		`"DomainARN": "arn:aws:es:r:1:domain/logs"`:                              "URL as ClusterEndpoint",
		`"RoleARN": "arn:aws:iam::000000000000:role/r"`:                          "ClusterEndpoint must be provided",
		`"ClusterEndpoint": "https://example.com", "VpcConfiguration": {}`:       "VpcConfiguration",
		`"ClusterEndpoint": "https://example.com?a=b"`:                           "query",
		`"ClusterEndpoint": "https://example.com", "Password": "alone"`:          "Username",
		`"ClusterEndpoint": "https://example.com", "RetryOptions": {}, "X": "Y"`: "",
	} {
		body := `{"DeliveryStreamName": "a", "ElasticsearchDestinationConfiguration": {"IndexName": "i", "S3Configuration": {` + bucket + `}, ` + configuration + `}}`
		if words == "" { // what is not known is not looked at
			c.do("CreateDeliveryStream", body)
			continue
		}
		c.refused("CreateDeliveryStream", strings.Replace(body, `"a"`, `"b"`, 1), "InvalidArgumentException", words)
	}
}

func TestSplunk(t *testing.T) {
	const configuration = `{"HECEndpoint": "https://example.com:8088", "HECEndpointType": "Event", "HECToken": "hidden", "S3Configuration": {` + bucket + `}}`
	c, got := created(t, "Splunk", configuration, `{"HECAcknowledgmentTimeoutInSeconds": 200, "S3BackupMode": "AllEvents"}`)
	want := `{"BufferingHints":{"IntervalInSeconds":60,"SizeInMBs":5},"CloudWatchLoggingOptions":{"Enabled":false},"HECAcknowledgmentTimeoutInSeconds":200,` +
		`"HECEndpoint":"https://example.com:8088","HECEndpointType":"Event","HECToken":"hidden","RetryOptions":{"DurationInSeconds":300},"S3BackupMode":"AllEvents",` + rest + `}`
	if got != want {
		t.Errorf("destination %s\nwant %s", got, want)
	}
	for change, words := range map[string]string{
		`{"S3BackupMode": "FailedEventsOnly"}`:           "S3BackupMode",
		`{"HECEndpoint": "https://example.com:8089"}`:    "HECToken must be provided again",
		`{"HECToken": ""}`:                               "HECToken",
		`{"HECEndpoint": "example.com", "HECToken":"t"}`: "URL",
	} {
		c.refused("UpdateDestination", updateOf("Splunk", change), "InvalidArgumentException", words)
	}
}
