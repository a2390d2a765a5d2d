//go:build integration

package executor

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// interrupted returns a request that calls rival just before it stores its only data object, which
// follows the manifest.
func (f *fixture) interrupted(sql string, rival func()) Request {
	req, called := f.request(sql), false
	req.ID, req.OutputLocation = "slow", "s3://lake/results/"
	req.Caller.Authorize = func(action, _ string) error {
		if action == lake.ActionPut && !called && f.list("results/") != "" {
			called = true
			rival()
		}
		return nil
	}
	return req
}

func TestConcurrentTablesDoNotShareALocation(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.interrupted("CREATE TABLE a WITH (location = 's3://lake/t/') AS SELECT 1 n", func() {
		f.expect(t, f.request("CREATE TABLE b WITH (location = 's3://lake/t/') AS SELECT 2 n"), "1 rows in")
	}), "error: s3://lake/t/ already holds data")
	if got := f.list(""); got != "t/part-00000-q0.parquet\n" {
		t.Errorf("objects:\n%s", got)
	}
	f.expect(t, f.request("DESCRIBE a"), "error: table default.a does not exist")
}

func TestManifestInTheLocationIsNoConflict(t *testing.T) {
	f := withDuckDB(t)
	f.expect(t, f.interrupted("UNLOAD (SELECT 1 n) TO 's3://lake/results/' WITH (format = 'JSON')", func() {}), "1 rows in")
}

func TestCopyLeavesAnotherWritersObject(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		f := withDuckDB(t)
		ctx, cancel := context.WithCancel(t.Context())
		_, err := f.Run(ctx, f.interrupted("COPY (SELECT 1 n) TO 's3://lake/out.csv'", func() {
			if f.put("out.csv", "canary"); stopped {
				cancel()
			}
		}), &transcript{})
		cancel()
		content, _ := os.ReadFile(filepath.Join(f.bucket, "out.csv"))
		if string(content) != "canary" || f.list("results/") != "" || !stopped && stream.CodeOf(err) != stream.CodeInUse {
			t.Errorf("stopped %t: the object holds %q; error %v", stopped, content, err)
		}
	}
}

func TestScanLimitPrecedesReading(t *testing.T) {
	f := withDuckDB(t)
	f.put("t/a", strings.Repeat("1\n", 100))
	f.expect(t, f.request("CREATE EXTERNAL TABLE t (n int) STORED AS TEXTFILE LOCATION 's3://lake/t/'"), "")
	req := f.request("FROM t")
	req.MaxScannedBytes, req.Caller.Authorize = 199, func(action, arn string) error {
		if action == lake.ActionGet {
			t.Errorf("%s was read", arn)
		}
		return nil
	}
	f.expect(t, req, "error: table default.t: the query would scan more than")
}
