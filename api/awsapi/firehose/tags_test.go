package firehose

import (
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

// Both APIs also check the keys that they remove, so a key that a release has stored must stay valid.
func TestOnlyTheLowerCasePrefixIsReserved(t *testing.T) {
	for key, valid := range map[string]bool{"aws:team": false, "AWS:team": true} {
		if err := definition.CheckTag(key, ""); isTagKey([]byte(key)) != valid || (err == nil) != valid {
			t.Errorf("%s: matches the pattern: %t; gRPC's check: %v", key, isTagKey([]byte(key)), err)
		}
	}
}
