package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/stream"
)

func TestStreamUndo(t *testing.T) {
	t.Parallel()
	dev := startDev(t, t.TempDir())
	run := func(command string) outcome { return call(t, "", strings.Fields(command)...) }
	shows := func(command, want string) {
		t.Helper()
		if o := run(command); o.code != cli.ExitOK || !regexp.MustCompile(want).MatchString(o.out+o.err) {
			t.Errorf("%s: %+v, want %q", command, o, want)
		}
	}
	setenv(t, "RUNNEL_PURGE", "on") // only the flag purges
	shows("cluster undo-period", "undone for (1d|24h)")
	shows("stream create s --retention 48h", "ACTIVE")
	must(t, "first\n", "put", "s", "--partition-key", "k")
	shows("stream delete s", `to undo this before \S+, run "runnel stream undelete s"`)
	c, err := client.New(dev.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for _, name := range []string{"", "no spaces"} { // no policy is checked here, so only the handlers can reject them
		_, purge := c.PurgeKept(t.Context(), name, 0)
		_, undelete := c.UndeleteStream(t.Context(), name, client.UndeleteOptions{})
		for _, err := range []error{purge, undelete, c.DeleteAndPurgeStream(t.Context(), name)} {
			if stream.CodeOf(err) != stream.CodeValidation {
				t.Errorf("the name %q: %v", name, err)
			}
		}
	}
	shows("stream delete s --purge --if-exists", "still kept")
	shows("stream create s", "ACTIVE")
	if o := run("stream undelete s"); o.code == cli.ExitOK || !strings.Contains(o.err, "another stream is named s") {
		t.Errorf("an undelete of a name that is taken: %+v", o)
	}
	shows("stream delete s", "to undo")
	shows("stream kept", `s +1 +deleted-stream.*\ns +2 +deleted-stream`)
	if o := run("stream undelete s"); o.code == cli.ExitOK || !strings.Contains(o.err, "choose one by its ID") {
		t.Errorf("an undelete of an ambiguous name: %+v", o)
	}
	shows("stream undelete s --id 1 --as old", "stream old undeleted")
	shows("tail old --no-follow", "first")
	shows("stream purge s", "purged deleted stream s with ID 2")
	wantFailure(t, run("stream undelete s"), cli.ExitNotFound, "no deleted stream is kept for s")

	shows("stream update old --retention 24h", "restore-retention old")
	shows("stream protect old", "is protected")
	shows("stream describe old", `protected +from deletion.*\nhidden records +of a retention of 2 days`)
	shows("stream restore-retention old", "has its records back")
	if o := run("stream delete old --purge"); o.code == cli.ExitOK || !strings.Contains(o.err, "runnel stream unprotect old") {
		t.Errorf("the deletion of a protected stream: %+v", o)
	}
	shows("stream unprotect old", "is not protected")
	shows("stream delete old --purge", "^stream old deleted\n$")
	shows("stream kept --output json", `^\[\]`)
	shows("cluster undo-period 0s", "cannot be undone")
	wantFailure(t, run("cluster undo-period 366d"), cli.ExitUsage, "366d")
	wantFailure(t, run("stream undelete s --id x"), cli.ExitUsage, "stream ID")
}
