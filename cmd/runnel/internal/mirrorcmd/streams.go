package mirrorcmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// streamsFlag adds --stream to a command that otherwise acts on a whole mirror. The result returns its names.
func streamsFlag(cmd *cobra.Command, usage string) func() ([]string, error) {
	names := cmd.Flags().StringSlice("stream", nil, usage+"; may be repeated")
	return func() ([]string, error) {
		// An unset shell variable must not select all streams.
		if cmd.Flags().Changed("stream") && (len(*names) == 0 || slices.Contains(*names, "")) {
			return nil, cli.Usage("--stream needs the name of a stream")
		}
		if slices.ContainsFunc(*names, func(name string) bool { return strings.Contains(name, "*") }) {
			return nil, cli.Usage("this command's --stream takes names, not patterns")
		}
		return slices.Compact(slices.Sorted(slices.Values(*names))), cli.CheckUTF8(*names...)
	}
}

// only returns a mirror's status with some of its streams, or with all if none is named.
func only(m *runnelv1.Mirror, names []string) *runnelv1.Mirror {
	if len(names) == 0 {
		return m
	}
	m = proto.CloneOf(m)
	m.Streams = slices.DeleteFunc(m.Streams, func(s *runnelv1.MirrorStream) bool {
		other := !slices.Contains(names, s.GetName())
		if other && strings.HasPrefix(m.GetProblem(), "stream "+s.GetName()+": ") {
			m.Problem = ""
		}
		return other
	})
	return m
}
