package managed

import (
	"testing"

	"github.com/runnel-io/runnel/auth/policy"
)

func TestEveryDocumentParses(t *testing.T) {
	for _, arn := range ARNs() {
		if _, err := policy.ParseIdentity(Document(arn)); err != nil || !Exists(arn) {
			t.Errorf("%s: exists %t, %v", arn, Exists(arn), err)
		}
	}
}

func TestUnknownPolicies(t *testing.T) {
	for name, want := range map[string]bool{
		"service-role/AmazonAPIGatewayPushToCloudWatchLogs": true,
		"AWSLambdaBasicExecutionRole":                       false, // lacks its path
		"service-role/AWSLambdaBasicExecutonRole":           false,
		"AmazonKinesisFullAcess":                            false,
		"AmazonSESFullAccess":                               true,
		"CloudWatchFullAccessV3":                            true,
		"awsdenyall":                                        false,
		"AWSCompromisedKeyQuarantineV2":                     false,
		"":                                                  false,
	} {
		if got := Exists(Prefix + name); got != want || Document(Prefix+name) != "" {
			t.Errorf("%q: exists %t, with the document %q", name, got, Document(Prefix+name))
		}
	}
}
