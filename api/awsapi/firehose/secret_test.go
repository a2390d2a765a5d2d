package firehose

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

const (
	backupBucket = `"S3Configuration": {` + bucket + `}`
	splunkTo     = `{"HECEndpoint": "https://example.com", "HECEndpointType": "Raw", "HECToken": "hush", ` + backupBucket + `}`
	fromFile     = `"SecretsManagerConfiguration": {"Enabled": true, "SecretARN": "arn:aws:secretsmanager:us-east-1:000000000000:secret:s"}`
)

func TestOnlyTheAWSProtocolDescribesTokenAndQuery(t *testing.T) {
	for kind, configuration := range map[string]string{
		"Splunk":       splunkTo,
		"HttpEndpoint": `{"EndpointConfiguration": {"Url": "https://example.com/in?key=hush", "AccessKey": "never"}, ` + backupBucket + `}`,
	} {
		c, got := created(t, kind, configuration)
		if !strings.Contains(got, `hush"`) || strings.Contains(got, "never") {
			t.Errorf("DescribeDeliveryStream returned %s", got)
		}
		if got := Describe(mustDecode(t, c.f.streams["a"].Definition)); strings.Contains(got, "hush") {
			t.Errorf("Describe returned %s", got)
		}
	}
}

// A token that a backup left out is not described, so that Terraform plans to set it again.
func TestMissingTokenIsNotDescribed(t *testing.T) {
	c, _ := created(t, "Splunk", splunkTo)
	var err error
	if c.f.streams["a"].Definition, err = definition.Portable(c.f.streams["a"].Definition); err != nil {
		t.Fatal(err)
	}
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	if token, ok := d["Destinations"].([]any)[0].(map[string]any)["SplunkDestinationDescription"].(map[string]any)["HECToken"]; ok {
		t.Errorf("the token is described as %q", token)
	}
}

func TestSecretFileReplacesCredentials(t *testing.T) {
	for kind, configuration := range map[string]string{
		"Splunk": splunkTo,
		"Redshift": `{"RoleARN": "arn:aws:iam::000000000000:role/r", "ClusterJDBCURL": "jdbc:postgresql://db:5432/x", "Username": "hush", "Password": "hush-hush",
			"CopyCommand": {"DataTableName": "t", "CopyOptions": "csv"}, ` + backupBucket + `}`,
	} {
		if c, _ := created(t, kind, configuration, `{`+fromFile+`}`); strings.Contains(string(c.f.streams["a"].Definition), "hush") {
			t.Errorf("the definition is still %s", c.f.streams["a"].Definition)
		}
	}
}

func TestSecretsStayWithTheirServer(t *testing.T) {
	for _, to := range []struct{ kind, configuration, secret, moved, harmless string }{
		{
			"Kafka", `"BootstrapServers": "a:1,b:1", "TopicName": "t", "SASLMechanism": "SCRAM-SHA-256", "Username": "u"`,
			"Password", `"BootstrapServers": "a:1,c:1"`, `"BootstrapServers": "b:1", "TopicName": "other"`,
		},
		{"Stream", `"Endpoint": "a:1", "StreamName": "s", "AccessKeyId": "k"`, "SecretAccessKey", `"Endpoint": "c:1"`, `"Endpoint": "a:1", "StreamName": "other"`},
	} {
		secret := `"` + to.secret + `": "hush"`
		configuration := `{` + to.configuration + `, "TLS": true, ` + secret + `, ` + backupBucket + `}`
		created(t, to.kind, configuration, `{`+to.harmless+`}`)
		for _, change := range []string{to.moved, `"TLS": false`} {
			c, _ := created(t, to.kind, configuration)
			c.refused("UpdateDestination", updateOf(to.kind, `{`+change+`}`), "InvalidArgumentException", to.secret+" must be provided again")
			c.do("UpdateDestination", updateOf(to.kind, `{`+change+`, `+secret+`}`))
		}
	}
}

// Terraform replaces a delivery stream whose description lacks a disabled secret that it has set.
func TestDisabledSecretFileIsDescribed(t *testing.T) {
	const disabled = `"SecretsManagerConfiguration":{"Enabled":false}`
	if _, got := created(t, "Splunk", splunkTo); strings.Contains(got, "SecretsManagerConfiguration") {
		t.Errorf("described as %s", got)
	}
	if _, got := created(t, "Splunk", splunkTo, `{`+disabled+`}`); !strings.Contains(got, disabled) {
		t.Errorf("described as %s", got)
	}
}
