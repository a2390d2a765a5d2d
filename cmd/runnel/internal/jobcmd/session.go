package jobcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/stream"
)

type object = map[string]any

// session is the state of one command.
type session struct{ *remote.AWS }

func newSession(std cli.Stdio, outputs ...string) *session {
	return &session{remote.NewAWS(std, "runnel job", remote.Resource{
		ListHint: `Run "runnel job list" to list the jobs, or "runnel job list NAME" for a job's runs.`,
		NoHint:   []stream.Code{stream.CodeAccessDenied}, // the cause may be a node without --function-uploads
	}, outputs...)}
}

func (s *session) bind(cmd *cobra.Command, do func(ctx context.Context, args []string) error) *cobra.Command {
	return s.Bind(cmd, func(ctx context.Context, args []string) error {
		err := do(ctx, args)
		if awsjson.Is(err, "ConcurrentRunsExceeded") {
			return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: `Wait for the other run, end it with "runnel job stop", or use another --name.`}
		}
		return err
	})
}
