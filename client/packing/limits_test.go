package packing

import (
	"crypto/md5"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/packed"
)

func TestSplitLimitsKeys(t *testing.T) {
	for key, fits := range map[string]bool{strings.Repeat("😀", 256): true, strings.Repeat("k", packed.MaxKeyBytes+1): false} {
		if _, ok := Split(Join([]client.Record{{PartitionKey: key}})); ok != fits {
			t.Errorf("a key of %d bytes: ok is %v", len(key), ok)
		}
	}
	message := []byte(strings.Repeat("\x0a\x00", packed.MaxRecords+1) + "\x1a\x00") // empty keys, and one record
	sum := md5.Sum(message)
	if _, ok := Split(slices.Concat(magic, message, sum[:])); ok {
		t.Error("a container with too many keys was split")
	}
}

func TestCountAgreesWithSplit(t *testing.T) {
	for message, want := range map[string]int{
		"\x0a\x01k\x1a\x00\x1a\x00": 2,
		"\x0a\x01k\x1a\x02\x08\x01": 0, // the second key of one
		"\x0a\x01k\x1a\x01\x08":     0, // a truncated record
		"\x0a\x01k":                 0,
	} {
		sum := md5.Sum([]byte(message))
		data := slices.Concat(magic, []byte(message), sum[:])
		if records, _ := Split(data); Count(data) != want || len(records) != want {
			t.Errorf("%q: Count is %d and Split returns %d records, want %d", message, Count(data), len(records), want)
		}
	}
	if n := Count([]byte("text")); n != 0 {
		t.Errorf("an ordinary record counts as %d", n)
	}
}

func TestSplitLimitsRecords(t *testing.T) {
	for records, fits := range map[int]bool{packed.MaxRecords: true, packed.MaxRecords + 1: false} {
		message := []byte("\x0a\x01k" + strings.Repeat("\x1a\x00", records))
		sum := md5.Sum(message)
		if _, ok := Split(slices.Concat(magic, message, sum[:])); ok != fits {
			t.Errorf("%d records: ok is %v", records, ok)
		}
	}
}

var magic, mark = []byte(packed.Magic), []byte(packed.Mark)
