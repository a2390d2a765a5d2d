package s3api

import "testing"

// A client changes one tag by sending the whole set again, so a key that a release has stored must stay valid.
func TestOnlyTheLowerCasePrefixIsReserved(t *testing.T) {
	for key, valid := range map[string]bool{"aws:team": false, "AWS:team": true} {
		if err := addTags(map[string]string{}, []tag{{Key: key}}, maxBucketTags); (err == nil) != valid {
			t.Errorf("%s: %v", key, err)
		}
	}
}
