package paramsvc

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/stream"
)

// FuzzReference checks that the ARN that is authorized names the parameter that is read.
func FuzzReference(f *testing.F) {
	for _, seed := range []string{"a", " /a/b:3", "a/b", "//a", "/a/*", "arn:other:ssm:r:1:parameter/a/b:x", "arn:aws:ssm:r:1:parameter//a"} {
		f.Add(seed)
	}
	realm := stream.Realm{Account: "1", Region: "r"}
	f.Fuzz(func(t *testing.T, text string) {
		ref, err := parseReference(realm, text)
		if err != nil || len(ref.key) == maxARNLength {
			return
		}
		again, err := parseReference(realm, awsarn.New("ssm", realm, "parameter/"+ref.key))
		if err != nil || again.key != ref.key || strings.ContainsAny(ref.key, ":*?") {
			t.Errorf("%q has the key %q, and its ARN has %q, %v", text, ref.key, again.key, err)
		}
	})
}
