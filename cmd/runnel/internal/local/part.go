package local

import (
	"fmt"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/core/parts"
)

// addPart adds --part. Both numbers stay 0 if it is not given.
func addPart(s *config.Settings, usage string, number, count *int) {
	s.Add(config.Setting{Name: "part", Usage: usage, Parse: func(text string) (err error) {
		if text != "" {
			*number, *count, err = parts.Parse(text)
		}
		return err
	}})
}

func printPartSteps(std cli.Stdio, dir string, count int) {
	fmt.Fprintf(std.Out, `
When all %d parts are prepared, start every node of the new cluster, including any with an empty directory:
  runnel server --data-dir %s --bootstrap-expect NODES --join PEER_ADDRESSES_OF_ALL
Then run "runnel cluster resume --dry-run" to see what was paused.
`, count, dir)
}
