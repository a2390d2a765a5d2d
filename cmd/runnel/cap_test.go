package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestCap(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off")
	run := func(command string) outcome { return call(t, "", strings.Fields(command)...) }
	shows := func(command, want string) {
		t.Helper()
		if o := run(command); o.code != cli.ExitOK || !regexp.MustCompile(want).MatchString(o.out) {
			t.Errorf("%s: %+v, want %q", command, o, want)
		}
	}
	shows("stream create orders --region eu-west-1", "created")
	for range 4 {
		must(t, testenv.NoiseLine("", 512<<10), "put", "orders", "--random-key", "--region", "eu-west-1")
	}
	shows("cap stream orders --region eu-west-1 --size 1MiB", `2.0 MiB +1.0 MiB \(throttle\)`)
	shows("stream list", `2.0 MiB +1.0 MiB \(throttle\)`)

	var remedy []string
	testenv.Eventually(t, "the doctor names a remedy", func() bool {
		remedy = regexp.MustCompile(`"runnel\s+(cap[^"]+)SIZE"`).FindStringSubmatch(run("doctor").out)
		return remedy != nil
	})
	shows(remedy[1]+"1GiB", "1.0 GiB")
	must(t, "x\n", "put", "orders", "--random-key", "--region", "eu-west-1")

	shows("cap account 000000000000 --size 2GiB --when-full expire", `\(expire\) +all`)
	for _, command := range []string{"cap account 000000000000 --size 2GiB", "cap stream orders --region eu-west-1 --size 1GiB"} {
		if o := run(command); !strings.Contains(o.err, "orders throttles at its own cap, but its account's cap still deletes") {
			t.Errorf("%s does not warn: %+v", command, o)
		}
	}
	shows("cap account 000000000000 --regions us-west-2,eu-west-1", `2.0 GiB \(expire\) +eu-west-1,us-west-2`)
	shows("stream describe orders --region eu-west-1", `stored +2.0 MiB\ncap +1.0 GiB \(throttle\)\naccount cap +2.0 GiB`)
	shows("cap list --output json", `"whenFull": "expire"`)
	wantFailure(t, run("stream create other"), cli.ExitFailed, "only in eu-west-1, us-west-2", "runnel cap")
	shows("cap account 000000000000 --size none --regions all", `- +all`)
	shows("stream create other", "created")

	wantFailure(t, run("cap stream missing --size 1GiB"), cli.ExitNotFound, "not found")
	for flags, want := range map[string]string{
		"": "specify what", "--size 5": "not a size", "--size 0": "or none", "--when-full drop": "throttle or expire",
		"--when-full expire": "specify a size", "--size 1GiB --region eu-west-1": "use --regions",
	} {
		wantFailure(t, run("cap account 000000000000 "+flags), cli.ExitUsage, want)
	}
}
