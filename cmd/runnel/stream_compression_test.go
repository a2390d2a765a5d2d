package main

import (
	"os"
	"path/filepath"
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

// The variable and the configuration key belong to "delivery create" and "delivery update".
func TestStreamCompressionIsSetOnlyByItsFlag(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir())
	check := func(name string) {
		t.Helper()
		for _, command := range []string{"stream create ", "stream update --retention 48h "} {
			o := call(t, "", strings.Fields(command+name+" --output json")...)
			if o.code != cli.ExitOK || !strings.Contains(o.out, `"setting": "default"`) {
				t.Errorf("%s%s: %+v, want the default compression", command, name, o)
			}
		}
	}
	for _, value := range []string{"GZIP", "none"} {
		setenv(t, "RUNNEL_COMPRESSION", value)
		check("variable-" + value)
	}
	file := filepath.Join(t.TempDir(), "runnel.conf")
	if err := os.WriteFile(file, []byte("compression = none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	setenv(t, "RUNNEL_COMPRESSION", "")
	setenv(t, "RUNNEL_CONFIG", file)
	check("file")
}
