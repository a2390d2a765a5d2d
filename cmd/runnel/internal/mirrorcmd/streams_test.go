package mirrorcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestAnEmptyStreamFlagDoesNotMeanTheWholeMirror(t *testing.T) {
	for args, want := range map[string][]string{
		"--stream=b,a --stream=b": {"a", "b"}, "--stream=": nil, "--stream=a,": nil, "--stream=a*": nil,
	} {
		cmd := &cobra.Command{}
		streams := streamsFlag(cmd, "")
		if err := cmd.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if got, err := streams(); !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%s: got %q, %v; want %q", args, got, err, want)
		}
	}
}

func TestWaitingForSomeStreams(t *testing.T) {
	const copying = runnelv1.MirrorState_MIRROR_STATE_COPYING
	for name, tc := range map[string]struct {
		mirror, stream runnelv1.MirrorState
		waits          bool
		want           int
	}{
		"in progress":           {promoting, promoting, true, cli.ExitOK},
		"deleted at the source": {promoting, stopped, true, cli.ExitOK},
		"done":                  {copying, promoted, false, cli.ExitOK},
		"aborted":               {copying, copying, false, cli.ExitInUse},
	} {
		waitingFor, err := streamsBeingPromoted([]string{"a"})(&runnelv1.Mirror{
			State: tc.mirror, Promotion: &runnelv1.MirrorPromotion{Streams: []string{"a"}},
			Streams: []*runnelv1.MirrorStream{{Name: "a", State: tc.stream}, {Name: "b", State: copying}},
		})
		if (waitingFor != "") != tc.waits || exitCode(err) != tc.want {
			t.Errorf("%s: got %q, %v", name, waitingFor, err)
		}
	}
}
