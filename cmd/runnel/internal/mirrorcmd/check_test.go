package mirrorcmd

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestCheckReport(t *testing.T) {
	findings := []*finding{
		{Check: "numbers", Subject: "orders", Result: checkPassed},
		{Check: "clock", Subject: "orders", Result: checkWarning, Detail: "it differs\nforged"},
		{Check: "resume", Subject: "orders", Result: checkPassed},
		{Check: "estimate", Subject: "orders", Result: checkFailed, Remedy: "Use --fan-out.", Estimate: &runnelv1.CheckMirrorResponse_Estimate{DurationMs: -1}},
	}
	var out strings.Builder
	err := printSections(&out, findingSection(findings), estimateSection(findings), remedySection(findings))
	for _, want := range []string{"numbers, resume", "clock: it differs", "never", "Use --fan-out."} {
		if err != nil || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "\nforged") {
			t.Fatalf("want %q, got %v and\n%s", want, err, &out)
		}
	}
	if _, err := checkVerdict(findings[:3]); err != nil {
		t.Errorf("a warning fails the check: %v", err)
	}
	if _, err := checkVerdict(findings); exitCode(err) != cli.ExitFailed {
		t.Errorf("with a failure: %v", err)
	}
}

func TestCheckpointVerdict(t *testing.T) {
	type results = []*runnelv1.VerifyMirrorResponse
	for want, consumers := range map[int]results{
		cli.ExitOK:          {{Checkpoints: 1, PendingCheckpoints: 1}},
		cli.ExitCorrupt:     {{Problem: "unreachable"}, {ShardId: "a", Problem: "is rejected"}},
		cli.ExitUnavailable: {{Checkpoints: 1}, {Problem: "unreachable"}},
	} {
		if _, err := checkpointVerdict("equal", consumers); exitCode(err) != want {
			t.Errorf("got %v, want exit code %d", err, want)
		}
	}
}
