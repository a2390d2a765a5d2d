package routes

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

func TestKinesisURLObeysTheAddressRules(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a local server was called") }))
	defer server.Close()
	mustNotReach(t, &definition.Definition{Stream: &definition.Stream{Endpoint: server.URL, Name: "s"}, Backup: &definition.S3{Bucket: "b"}})
}

func TestNodeCredentialsSignOnlyForAWS(t *testing.T) {
	p := &Places{Home: stream.Realm{Account: "000000000000", Region: "us-east-1"}, AWS: credentials.NewStaticCredentialsProvider("node", "secret", "")}
	for _, c := range []struct{ endpoint, keyID, want string }{
		{"https://kinesis.eu-west-1.amazonaws.com", "", "node eu-west-1"},
		{"https://kinesis.eu-west-1.amazonaws.com", "given", "given eu-west-1"},
		{"http://kinesis.eu-west-1.amazonaws.com", "", "runnel eu-west-1"},
		{"https://kinesis.eu-west-1.amazonaws.com.test", "", "runnel us-east-1"},
	} {
		client := p.kinesis(&delivery.Stream{Name: "back"}, &definition.Stream{Endpoint: c.endpoint, KeyID: c.keyID}).Client // makes no call
		key, err := client.Credentials.Retrieve(t.Context())
		if got := key.AccessKeyID + " " + client.Region; err != nil || got != c.want {
			t.Errorf("%+v: signed as %q, %v", c, got, err)
		}
	}
}
