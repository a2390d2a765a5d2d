package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// onWrite is an output that calls a function whenever a command prints.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestBucketCommands(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir())
	u := newAWSUser(t, n, "")
	u.expect("bucket list", cli.ExitOK, "There are no buckets")
	u.putS3("/lake", "")
	u.in("eu-west-1").putS3("/abroad", "<CreateBucketConfiguration><LocationConstraint>eu-west-1</LocationConstraint></CreateBucketConfiguration>")
	content := strings.Repeat("\x1b[31m\xff\n", 100_000) // several reads
	u.putS3("/lake/a/large", content, "Content-Type", "text/plain", "X-Amz-Meta-Author", "ann")
	u.putS3("/lake/empty", "")
	for i := range 1002 { // more than one page
		if err := os.WriteFile(filepath.Join(n.dir, "delivery", "abroad", fmt.Sprint(i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	u.expectLines("bucket list", 3, "abroad 000000000000 eu-west-1", "lake 000000000000 us-east-1")
	u.expectLines("bucket list --region eu-west-1", 2, "abroad")
	u.expectLines("bucket ls lake", 3, "KEY - folder a/", "0 B empty")
	u.expectLines("bucket ls s3://lake/a --recursive --output json", 1, `{"key":"a/large","bytes":700000,`)
	u.expectLines("bucket ls lake/nothing", 0, "No objects")
	u.expectLines("bucket ls abroad", 1003)
	u.expectLines("bucket ls abroad --limit 1001 --output json", 1001)
	u.expect("bucket stat lake/a/large", cli.ExitOK, "700,000 bytes", "content-type text/plain", "x-amz-meta-author ann")
	u.expect("bucket stat lake/empty --output json", cli.ExitOK, `"etag": "d41d8cd98f00b204e9800998ecf8427e"`)
	for key, want := range map[string]string{"a/large": content, "empty": ""} {
		if got := u.expect("bucket cat lake/"+key, cli.ExitOK); got != want {
			t.Errorf("cat of %s printed %d bytes that differ from the object's %d", key, len(got), len(want))
		}
	}

	u.expect("bucket ls missing", cli.ExitNotFound, "bucket does not exist", "runnel bucket list")
	u.expect("bucket cat lake/missing", cli.ExitNotFound, "key does not exist")
	u.expect("bucket cat lake", cli.ExitUsage, "BUCKET/KEY")
	u.expect("bucket cat lake/../abroad/1", cli.ExitUsage, "cannot be stored")

	var errs strings.Builder
	replace := onWrite(func() { u.putS3("/lake/a/large", strings.Repeat("y", len(content))) })
	if code := runIn(t.Context(), t, []string{"bucket", "cat", "lake/a/large"}, cli.Stdio{In: nil, Out: replace, Err: &errs}); code != cli.ExitFailed || !strings.Contains(errs.String(), "changed") {
		t.Errorf("cat of an object that is replaced meanwhile: code %d, %s", code, &errs)
	}
}

func TestBucketCommandsFollowPolicies(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--auth", "strict")
	owner := newAWSUser(t, n, "", "--for-account", "222222222222")
	owner.putS3("/lake", "")
	owner.putS3("/lake/public/a", "for all")
	owner.putS3("/lake/private", "for the owner")
	owner.expectLines("bucket list", 2, "lake 222222222222")
	owner.expectLines("bucket ls lake", 3)

	narrow := newAWSUser(t, n, `{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::lake/public/*"}`, "--for-account", "222222222222")
	narrow.expect("bucket cat lake/public/a", cli.ExitOK, "for all")
	narrow.expect("bucket cat lake/public/../private", cli.ExitUsage)
	narrow.expect("bucket list", cli.ExitFailed, "s3:ListAllMyBuckets")

	other := newAWSUser(t, n, "")
	other.expect("bucket list", cli.ExitOK, "There are no buckets")
	for command, action := range map[string]string{"ls": "s3:ListBucket", "stat": "s3:GetObject", "cat": "s3:GetObject"} {
		narrow.expect("bucket "+command+" lake/private", cli.ExitFailed, action)
		other.expect("bucket "+command+" lake/private", cli.ExitFailed, "another account")
	}
}

func TestBackupAndRestoreSayThatObjectsAreLeftOut(t *testing.T) {
	t.Parallel()
	n, backups := startDev(t, t.TempDir()), t.TempDir()
	if o := call(t, "", "backup", backups); o.code != cli.ExitOK || strings.Contains(o.err, "bucket") {
		t.Errorf("backup without buckets: %+v", o)
	}
	newAWSUser(t, n, "").putS3("/lake", "")
	want := "The objects of 1 bucket are not in this backup. Copy the node's directory " + filepath.Join(n.dir, "delivery")
	if o := call(t, "", "backup", backups, "--output", "json"); o.code != cli.ExitOK || !strings.Contains(o.err, want) || !strings.Contains(o.out, want) {
		t.Errorf("backup with a bucket: %+v", o)
	}
	if o := call(t, "", "backup", filepath.Join(n.dir, "delivery", "saved")); o.code != cli.ExitOK || !strings.Contains(o.err, "S3 clients can read") {
		t.Errorf("backup into a bucket: %+v", o)
	}
	dir := t.TempDir()
	if out := must(t, "", "restore", backups, "--data-dir", dir); !strings.Contains(out, "copy their directory to "+filepath.Join(dir, "delivery")) {
		t.Errorf("restore printed:\n%s", out)
	}
}
