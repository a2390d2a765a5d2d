package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestDeliveryRetry has records set aside that a processor can not process, until it is told
// to let them pass.
func TestDeliveryRetry(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startDev(t, filepath.Join(dir, "data"), "--quotas", "off", "--delivery-to", filepath.Join(dir, "buckets"))
	file := filepath.Join(dir, "destination.json")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(`{"ExtendedS3DestinationConfiguration": {
		"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::lake", "Prefix": "good/", "ErrorOutputPrefix": "bad/",
		"BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0},
		"ProcessingConfiguration": {"Enabled": true, "Processors": [
			{"Type": "RecordDeAggregation", "Parameters": [{"ParameterName": "SubRecordType", "ParameterValue": "JSON"}]}]}}}`)
	must(t, "", "delivery", "create", "clicks", "--destination", file)
	must(t, "no JSON\n", "delivery", "put", "clicks")
	bad, good := filepath.Join(dir, "buckets", "lake", "bad"), filepath.Join(dir, "buckets", "lake", "good")
	testenv.Eventually(t, "the record is dead-lettered", func() bool {
		_, names := written(t, bad)
		return len(names) == 1
	})
	if out := must(t, "", "delivery", "retry", "clicks", "--since", "1h", "--dry-run"); !strings.HasSuffix(out, "\n1 record would be delivered\n") {
		t.Errorf("a dry run says\n%s", out)
	}
	if out := must(t, "", "delivery", "retry", "clicks", "--kind", "splunk-failed"); out != "0 records delivered\n" {
		t.Errorf("of another kind there is\n%s", out)
	}
	if o := call(t, "", "delivery", "retry", "clicks"); o.code == 0 {
		t.Errorf("what fails again: %+v", o)
	}
	if o := call(t, "", "delivery", "retry", "clicks", "--since", "soon"); o.code != cli.ExitUsage {
		t.Errorf("a time that is none: %+v", o)
	}
	write(`{"ExtendedS3DestinationUpdate": {"ProcessingConfiguration": {"Enabled": false}}}`)
	must(t, "", "delivery", "update", "clicks", "--destination", file)
	if out := must(t, "", "delivery", "retry", "clicks"); !strings.HasSuffix(out, "\n1 record delivered\n") {
		t.Errorf("at last it says\n%s", out)
	}
	content, _ := written(t, good)
	if _, left := written(t, bad); content != "no JSON\n" || len(left) != 0 {
		t.Errorf("delivered is %q, and set aside %q", content, left)
	}
}
