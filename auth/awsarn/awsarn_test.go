package awsarn

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestParse(t *testing.T) {
	want := stream.Realm{Account: "111122223333", Region: "eu-west-1"}
	if got := New("lambda", want, "function:f"); got != "arn:aws:lambda:eu-west-1:111122223333:function:f" {
		t.Errorf("New returned %s", got)
	}
	realm, name, ok := Parse("arn:aws-cn:lambda:eu-west-1:111122223333:function:f:live", "lambda", "function:")
	if !ok || realm != want || name != "f:live" {
		t.Errorf("got %v, %q, %v", realm, name, ok)
	}
	for _, text := range []string{"", "f", "arn:aws:lambda:r:a", "urn:aws:lambda:r:a:function:f", "arn:aws:glue:r:a:function:f", "arn:aws:lambda:r:a:layer:f"} {
		if _, _, ok := Parse(text, "lambda", "function:"); ok {
			t.Errorf("%q was accepted", text)
		}
	}
}

// FuzzParse checks that parsing loses nothing but the partition.
func FuzzParse(f *testing.F) {
	f.Add("arn:aws-cn:kinesis:r:a:stream/s/consumer/c:1")
	f.Fuzz(func(t *testing.T, text string) {
		if realm, name, ok := Parse(text, "kinesis", "stream/"); ok {
			want := "arn:aws:" + strings.SplitN(text, ":", 3)[2]
			if got := New("kinesis", realm, "stream/"+name); got != want {
				t.Errorf("%q became %q", text, got)
			}
		}
	})
}
