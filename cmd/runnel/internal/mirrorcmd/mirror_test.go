package mirrorcmd

// These tests cover responses that are hard to get from a node. test/mirror runs the commands against real ones.

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func exitCode(err error) int {
	if err == nil {
		return cli.ExitOK
	}
	code, _ := cli.Classify(&cobra.Command{}, err)
	return code
}

func TestVerdict(t *testing.T) {
	type results = []*runnelv1.VerifyMirrorResponse
	for name, tc := range map[string]struct {
		shards results
		want   int
	}{
		"equal so far":  {results{{ShardId: "a"}, {ShardId: "b", Pending: true}}, cli.ExitOK},
		"different":     {results{{Problem: "unreachable"}, {ShardId: "a", Pending: true, Problem: "differs"}}, cli.ExitCorrupt},
		"one left out":  {results{{ShardId: "a"}, {Problem: "unreachable"}}, cli.ExitUnavailable},
		"nothing found": {nil, cli.ExitInUse},
	} {
		if _, err := verdict(tc.shards); exitCode(err) != tc.want {
			t.Errorf("%s: got %v with exit code %d, want %d", name, err, exitCode(err), tc.want)
		}
	}
}

func TestStatusEscapesTheSourcesText(t *testing.T) {
	const hostile = "\x1b[2J\nforged"
	items := []*runnelv1.MirrorItem{{Kind: hostile, Name: hostile, Reason: hostile}}
	m := &runnelv1.Mirror{
		Promotion: &runnelv1.MirrorPromotion{WaitingFor: hostile}, LeaseTables: []*runnelv1.MirrorLeaseTable{{Problem: hostile}},
		Streams: []*runnelv1.MirrorStream{{Problem: hostile, NotMirrored: items}}, Problem: "stream: " + hostile,
	}
	var out strings.Builder
	if err := printStatus(&out, m); err != nil {
		t.Fatal(err)
	}
	// The mirror's problem repeats the stream's, and is left out.
	if text := out.String(); strings.Count(text, "forged") != 6 || strings.Contains(text, "\x1b") || strings.Contains(text, "\nforged") {
		t.Errorf("the status is %q", text)
	}
}

func TestJSONHasEveryMemberAndPlainNumbers(t *testing.T) {
	text, err := json.Marshal(view(&runnelv1.Mirror{State: paused, Streams: []*runnelv1.MirrorStream{{State: 99}}, CreatedMs: 1 << 40}))
	for _, want := range []string{`"state":"PAUSED"`, `"state":99`, `"createdMs":1099511627776`, `"gaps":[]`, `"promotion":null`, `"standby":false`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s (%v)", text, want, err)
		}
	}
}

// script answers with one mirror after the other, and then repeats the last. nil stands for an outage.
type script struct {
	runnelv1.MirrorServiceClient
	mirrors []*runnelv1.Mirror
}

func (s *script) GetMirror(context.Context, *runnelv1.GetMirrorRequest, ...grpc.CallOption) (*runnelv1.GetMirrorResponse, error) {
	m := s.mirrors[0]
	if len(s.mirrors) > 1 {
		s.mirrors = s.mirrors[1:]
	}
	if m == nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "no leader")
	}
	return &runnelv1.GetMirrorResponse{Mirror: m}, nil
}

func TestAwait(t *testing.T) {
	type mirrors = []*runnelv1.Mirror
	type streams = []*runnelv1.MirrorStream
	afterASecond := func(m *runnelv1.Mirror) (string, error) { return catchingUp(m, time.Second) }
	earlier := &runnelv1.MirrorStream{Progress: &runnelv1.MirrorProgress{CaughtUp: true, LagMs: 1500}}
	current := &runnelv1.MirrorStream{Progress: &runnelv1.MirrorProgress{CaughtUp: true}}
	for name, tc := range map[string]struct {
		pending func(*runnelv1.Mirror) (string, error)
		mirrors mirrors
		want    int
	}{
		"promoted after an outage": {beingPromoted, mirrors{{State: promoting}, nil, {State: promoted}}, cli.ExitOK},
		"aborted by someone else":  {beingPromoted, mirrors{{State: promoting}, {State: aborting}}, cli.ExitInUse},
		"never promoted":           {beingPromoted, mirrors{{State: promoting}}, cli.ExitUnavailable},
		"caught up":                {afterASecond, mirrors{{}, {Streams: streams{current}}}, cli.ExitOK},
		"caught up earlier":        {afterASecond, mirrors{{Streams: streams{earlier}}}, cli.ExitUnavailable},
		"no stream":                {afterASecond, mirrors{{}}, cli.ExitUnavailable},
		"one stream behind":        {afterASecond, mirrors{{Streams: streams{{}, current}}}, cli.ExitUnavailable},
		"one stream stopped":       {afterASecond, mirrors{{Streams: streams{{}, {State: stopped}}}}, cli.ExitInUse},
	} {
		synctest.Test(t, func(t *testing.T) {
			var notes strings.Builder
			c := &command{Remote: &remote.Remote{Stdio: cli.Stdio{Err: &notes}, Timeout: time.Minute}, api: &script{mirrors: tc.mirrors}}
			if _, err := c.await(t.Context(), nil, "", tc.pending); exitCode(err) != tc.want {
				t.Errorf("%s: got %v with exit code %d, want %d", name, err, exitCode(err), tc.want)
			}
			if waited := tc.want == cli.ExitUnavailable; waited != (notes.Len() > 0) {
				t.Errorf("%s: the notes on progress are %q", name, &notes)
			}
		})
	}
}
