package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestStreamCompression(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir())
	run := func(command string) outcome { return call(t, "", strings.Fields(command+" --region eu-west-1")...) }
	shows := func(command, want string) {
		t.Helper()
		if o := run(command); o.code != cli.ExitOK || !regexp.MustCompile(want).MatchString(o.out) {
			t.Errorf("%s: %+v, want %q", command, o, want)
		}
	}
	put := func() {
		must(t, strings.Repeat("x", 256<<10)+"\n", "put", "logs", "--random-key", "--region", "eu-west-1")
	}
	shows("stream create logs --compression small", "compression small\n")
	shows("stream describe logs", `compression +small\nstored +0 B`)
	put()
	shows("stream update logs --compression none --output json", `"setting": "none",\s+"effective": "none"`)
	put()
	shows("stream describe logs", `uncompressed +512\S* KiB \(ratio 2.00\)\nstored +256`)
	shows("stream describe logs --output json", `"uncompressedBytes": 524\d{3},\s+"compressionRatio": 2,`)
	shows("stream update logs --compression default", `compression fast \(default\)`)
	wantFailure(t, run("stream update logs --compression gzip"), cli.ExitUsage, "gzip", "small")
	wantFailure(t, run("stream update missing --compression none"), cli.ExitNotFound, "not found")
}
