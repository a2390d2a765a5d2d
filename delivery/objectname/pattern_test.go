package objectname

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth/deny"
)

// Access checks rely on a pattern covering the names of every time and partition key.
func TestPatternsCoverNames(t *testing.T) {
	covers := func(pattern, name string, err error) {
		t.Helper()
		text := regexp.QuoteMeta(strings.NewReplacer(deny.AnyText, "TEXT", deny.AnyDigit, "DIGIT", uuid([16]byte{}), "UUID").Replace(pattern))
		text = strings.NewReplacer("TEXT", ".*", "DIGIT", `\d`, "UUID", "[0-9a-f-]{36}").Replace(text)
		if err != nil || !regexp.MustCompile("^"+text+"$").MatchString(name) {
			t.Errorf("%q does not cover %q: %v", pattern, name, err)
		}
	}
	keys, err := NewKeys(KeyConfig{Channel: "c", ID: "7", Stream: "s", Extension: ".gz"})
	if err != nil {
		t.Fatal(err)
	}
	for _, cfg := range []Config{
		{},
		{Prefix: "a1/", Extension: ".json"},
		{Prefix: "!{timestamp:'y='yyyy/M/d/D/h/w/MMMM/EEE/a/X/SSS/A}/", Errors: "e/!{firehose:error-output-type}/!{timestamp:yy}/", Zone: "Asia/Kolkata"},
		{Prefix: "t=!{partitionKeyFromQuery:t}/", Errors: "e/", Partitioned: true},
	} {
		cfg.Stream, cfg.Version = "d", 3
		n, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 40 {
			b := Batch{ID: [16]byte{byte(i)}, Arrived: time.Unix(1_800_000_000+int64(i)*999_331, int64(i)), Keys: map[string]string{"partitionKeyFromQuery:t": "x/y"}}
			name, err := n.Records(b)
			covers(n.Pattern(""), name, err)
			name, err = n.Failures(b, "processing-failed")
			covers(n.Pattern("processing-failed"), name, err)
			name, err = keys.Records(b)
			covers(keys.Pattern(), name, err)
		}
	}
}
