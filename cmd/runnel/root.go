package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/backupcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/benchcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/bucketcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/deliverycmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/cmd/runnel/internal/envcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/functioncmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/installcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/jobcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/keycmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/mirrorcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/nodecmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/querycmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/queuecmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/schemacmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqlcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/stackcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/tablecmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/top"
	"github.com/runnel-io/runnel/cmd/runnel/internal/videocmd"
	"github.com/runnel-io/runnel/internal/config"
)

func newRoot(std cli.Stdio) *cobra.Command {
	root := &cobra.Command{
		Use:   "runnel",
		Short: "Self-hosted, replicated Kinesis Data Streams and Firehose",
		Long: `Runnel is a self-hosted, replicated implementation of Amazon Kinesis Data Streams and Amazon Data Firehose. Start a
node with "runnel dev", then point the AWS CLI or any AWS SDK at http://127.0.0.1:4567.

A flag whose help shows a [$VARIABLE] can also be set through that environment variable or in the configuration
file.`,
		Example: `  runnel dev                                     # run a local node; data persists between runs
  runnel stream create orders --shards 4
  tail -F app.log | runnel put orders --random-key
  runnel tail orders --from horizon`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: false},
	}
	root.PersistentFlags().String("config", "", "configuration `FILE` with one \"name = value\" per line [$RUNNEL_CONFIG, else "+
		cli.Home(config.DefaultFile())+" if it exists]")
	root.SetIn(std.In)
	root.SetOut(std.Out)
	root.SetErr(std.Err)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: `See "` + cmd.CommandPath() + ` --help".`}
	})
	root.AddGroup(&cobra.Group{ID: "node", Title: "Node commands:"}, &cobra.Group{ID: "use", Title: "Client commands:"})
	root.AddCommand(
		nodecmd.Dev(std, version), nodecmd.Server(std, version), doctor.Command(std), installcmd.New(std),
		local.Health(std), local.Cert(std), local.Keyring(std), local.Inspect(std), local.Restore(std),
		streamcmd.Stream(std), streamcmd.Group(std), streamcmd.Filter(std), streamcmd.Cap(std), streamcmd.Put(std), streamcmd.Tail(std),
		queuecmd.New(std), deliverycmd.New(std), schemacmd.New(std), tablecmd.New(std), bucketcmd.New(std),
		sqlcmd.SQL(std), sqlcmd.App(std), querycmd.Query(std), querycmd.Chart(std), functioncmd.New(std), jobcmd.New(std),
		keycmd.New(std), clustercmd.New(std), backupcmd.New(std, version), top.Command(std), benchcmd.New(std),
		videocmd.New(std), mirrorcmd.New(std), stackcmd.New(std), envcmd.New(std), newVersion(std), newMan(),
	)
	checkArgs(root)
	addVersionFlag(root)
	return root
}

// checkArgs makes wrong arguments exit as wrong flags do.
func checkArgs(cmd *cobra.Command) {
	switch check := cmd.Args; {
	case check != nil:
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := check(cmd, args); err != nil {
				hint := "Usage: " + cmd.UseLine()
				if f, ok := errors.AsType[*cli.Failure](err); ok && f.Hint != "" {
					hint += "\n" + f.Hint
				}
				return &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: hint}
			}
			return nil
		}
	case cmd.HasSubCommands():
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return &cli.Failure{
				Code: cli.ExitUsage, Err: unknownCommand(cmd, args[0]),
				Hint: `See "` + cmd.CommandPath() + ` --help".`,
			}
		}
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	for _, c := range cmd.Commands() {
		checkArgs(c)
	}
}

func unknownCommand(cmd *cobra.Command, name string) error {
	text := `unknown command "` + name + "\""
	cmd.SuggestionsMinimumDistance = 2
	if near := cmd.SuggestionsFor(name); len(near) > 0 {
		text += "; did you mean \"" + strings.Join(near, `" or "`) + "\"?"
	}
	return cli.Usage("%s", text)
}
