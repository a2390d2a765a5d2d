package firehose

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

func bucketDocument(members string) []byte {
	return []byte(`{"ExtendedS3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::lake", ` + members + `}}`)
}

func TestConfigureTakesEscapes(t *testing.T) {
	d := &definition.Definition{}
	if err := Configure(d, bucketDocument(`"Prefix": "\"caf\u00e9\"\/"`), false); err != nil || d.S3.Prefix != `"café"/` {
		t.Errorf("got %+v, %v", d.S3, err)
	}
}

func TestConfigureNamesTheMember(t *testing.T) {
	for members, want := range map[string]string{
		`"BufferingHints": {"SizeInMBs": "1"}`:           "SizeInMBs must be of type Integer",
		`"Prefix": {"a": 1}`:                             "Prefix must be of type String",
		`"ProcessingConfiguration": {"Processors": [1]}`: "an element of Processors must be of type Structure",
		`"Prefx": "a\n"`:                                 `has no member "Prefx"`,
	} {
		if err := Configure(&definition.Definition{}, bucketDocument(members), false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", members, err, want)
		}
	}
}
