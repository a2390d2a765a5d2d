package packing

import (
	"crypto/md5"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
)

func TestSplitLimitsKeys(t *testing.T) {
	for key, fits := range map[string]bool{strings.Repeat("😀", 256): true, strings.Repeat("k", maxKeyBytes+1): false} {
		if _, ok := Split(Join([]client.Record{{PartitionKey: key}})); ok != fits {
			t.Errorf("a key of %d bytes: ok is %v", len(key), ok)
		}
	}
	message := []byte(strings.Repeat("\x0a\x00", mostPacked+1) + "\x1a\x00") // empty keys, and one record
	sum := md5.Sum(message)
	if _, ok := Split(slices.Concat(magic, message, sum[:])); ok {
		t.Error("a container with too many keys was split")
	}
}
