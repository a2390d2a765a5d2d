package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
)

// wantListed checks the rest of the lines that begin with prefix and name a resource.
func wantListed(t *testing.T, out, prefix string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range regexp.MustCompile("(?m)^"+prefix+"((?:delivery|trigger|SQL).*)").FindAllStringSubmatch(out, -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("want %q in\n%s", want, out)
	}
}

func TestResumeAfterRestoreAndRecovery(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world := newOutside(t)
		var dirs []string
		nodes := startTestNodes(t, 3, func(cfg *node.Config) {
			world.connect(cfg)
			cfg.DataDir = t.TempDir()
			dirs = append(dirs, cfg.DataDir)
		})
		const foreign = "222222222222/eu-west-1/d"
		backup, restored := t.TempDir(), t.TempDir()
		mustRun(t, "stream create s", "stream create idle", putOne,
			"function trigger set on s", "function trigger set off idle --enabled off",
			"app create calls --to function:output"+selectAll, "app create plain"+selectAll,
			"app create stopped --to function:never"+selectAll, "app stop stopped",
			"delivery create "+foreign+" --to lake", "delivery create later --to lake", "delivery create held --to lake", "delivery pause held",
			"backup "+backup)
		for _, n := range nodes {
			n.Stop()
		}
		callers := []string{"trigger 000000000000/us-east-1/on on stream s", "SQL application 000000000000/us-east-1/calls"}
		resume := func(command string, usersPauses int, want ...string) {
			t.Helper()
			byUsers := slices.Repeat([]health.Kind{health.DeliveryStalled}, usersPauses)
			mustRun(t, putOne)
			wantListed(t, must(t, "", words(command+" --dry-run")...), "would resume ", want...)
			alarms := awaitAlarms(t, slices.Concat(byUsers, slices.Repeat([]health.Kind{health.PausedByRestore}, len(want)))...)
			for name := range world.called.Range {
				t.Errorf("function %s was called during the pause", name)
			}
			wantListed(t, must(t, "", words(recommended(t, alarms[usersPauses].Do))...), "resumed ", want...)
			world.awaitCall(t, "on") // with the record that was put during the pause
			world.awaitCall(t, "output")
			awaitAlarms(t, byUsers...)
			if out := must(t, "", words(command)...); !strings.Contains(out, "nothing is paused") {
				t.Errorf("a second resume printed %q", out)
			}
		}

		out := must(t, "", "cluster", "recover", "--data-dir", dirs[0], "--unsafe", "--yes")
		wantListed(t, out, "  ", callers...)
		if !strings.Contains(out, "output may lack or repeat") {
			t.Errorf("the recovery does not warn about SQL output:\n%s", out)
		}
		world.called.Clear()
		nodes[0].Restart()
		resume(recommended(t, out), 1, callers...)
		nodes[0].Stop()

		out = must(t, "", "restore", backup, "--data-dir", restored)
		wantListed(t, out, "  ", append(callers, "delivery stream "+foreign, "delivery stream later")...)
		world.called.Clear()
		startTestNodes(t, 1, func(cfg *node.Config) {
			world.connect(cfg)
			cfg.DataDir = restored
		})
		mustRun(t, "delivery pause later")
		resume(recommended(t, out), 2, append(callers, "delivery stream "+foreign)...)
	})
}

// Backups have no access keys, and a trigger must not run with the operator's rights instead.
func TestResumeNamesWhatNeedsANewKey(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world, backup, restored := newOutside(t), t.TempDir(), t.TempDir()
		start := func(dir string) awsUser {
			startTestNodes(t, 1, func(cfg *node.Config) {
				world.connect(cfg)
				cfg.DataDir, cfg.Auth = dir, auth.Strict
			})
			return newAWSUser(t, &running{}, "")
		}
		owner := start(t.TempDir())
		for _, command := range []string{"stream create s", "function trigger set f s", "delivery create d --to lake"} {
			owner.expect(command, cli.ExitOK)
		}
		mustRun(t, "backup "+backup, "restore "+backup+" --data-dir "+restored)
		owner = start(restored)
		o := call(t, "", "cluster", "resume")
		if o.code != cli.ExitPartial || !strings.Contains(o.out, "resumed delivery stream d") || !strings.Contains(o.out, "stays paused: its access key") {
			t.Errorf("got %+v", o)
		}
		awaitAlarms(t, health.PausedByRestore)
		owner.expect(recommended(t, o.out), cli.ExitOK)
		mustRun(t, putOne+" --key "+owner.keyFile)
		world.awaitCall(t, "f")
		awaitAlarms(t)
	})
}

func TestResumeNamesWhatNeedsASecret(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		world, backup, restored := newOutside(t), t.TempDir(), t.TempDir()
		start := func(dir string) {
			startTestNodes(t, 1, func(cfg *node.Config) {
				world.connect(cfg)
				cfg.DataDir, cfg.Delivery.Local = dir, true
			})
		}
		save := func(text string) string {
			file := filepath.Join(t.TempDir(), "destination.json")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return file
		}
		// No record is put, so nothing connects to the endpoint.
		endpoint := `"EndpointConfiguration":{"Url":"https://` + testnet.Addr(t) + `","AccessKey":"secret"}`
		start(t.TempDir())
		mustRun(t, "delivery create d --destination "+save(`{"HttpEndpointDestinationConfiguration":{`+endpoint+`,
			"S3Configuration":{"BucketARN":"arn:aws:s3:::lake","RoleARN":"arn:aws:iam::000000000000:role/r"}}}`),
			"backup "+backup, "restore "+backup+" --data-dir "+restored)
		start(restored)
		if o := call(t, "", "cluster", "resume", "--output", "json"); o.code != cli.ExitPartial || !strings.Contains(o.out, `"obstacle": "backups do not contain secrets`) {
			t.Errorf("got %+v", o)
		}
		mustRun(t, "delivery update d --destination "+save(`{"HttpEndpointDestinationUpdate":{`+endpoint+`}}`))
		applyRemedy(t, awaitAlarm(t, health.PausedByRestore, "delivery stream d"))
	})
}
