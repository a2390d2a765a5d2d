package main

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/internal/domain/config"
)

func newRoot(std stdio) *cobra.Command {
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
		home(config.DefaultFile())+" if it exists]")
	root.SetIn(std.in)
	root.SetOut(std.out)
	root.SetErr(std.err)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return &failure{Code: exitUsage, Err: err, Hint: `See "` + cmd.CommandPath() + ` --help".`}
	})
	root.AddGroup(&cobra.Group{ID: "node", Title: "Node commands:"}, &cobra.Group{ID: "use", Title: "Client commands:"})
	root.AddCommand(
		newDev(std), newServer(std), local.Health(std.local()), newDoctor(std), local.Cert(std.local()), local.Keyring(std.local()), local.Inspect(std.local()), local.Restore(std.local()),
		newStream(std), newGroup(std), newQueue(std), newDelivery(std), newSchema(std), newTableCommand(std), newBucket(std), newKey(std), newCap(std), newCluster(std), newBackup(std),
		newSQL(std), newApp(std), newQuery(std), newChart(std), newFunction(std), newPut(std), newTail(std), newTop(std), newBench(std), newVersion(std), newMan(),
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
				if f, ok := errors.AsType[*failure](err); ok && f.Hint != "" {
					hint += "\n" + f.Hint
				}
				return &failure{Code: exitUsage, Err: err, Hint: hint}
			}
			return nil
		}
	case cmd.HasSubCommands():
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return &failure{
				Code: exitUsage, Err: unknownCommand(cmd, args[0]),
				Hint: `See "` + cmd.CommandPath() + ` --help".`,
			}
		}
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	for _, c := range cmd.Commands() {
		checkArgs(c)
	}
}

// checkUTF8 rejects arguments that a gRPC string cannot hold.
func checkUTF8(args ...string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return usage("%q is not valid UTF-8", arg)
		}
	}
	return nil
}

func unknownCommand(cmd *cobra.Command, name string) error {
	text := `unknown command "` + name + "\""
	cmd.SuggestionsMinimumDistance = 2
	if near := cmd.SuggestionsFor(name); len(near) > 0 {
		text += "; did you mean \"" + strings.Join(near, `" or "`) + "\"?"
	}
	return usage("%s", text)
}
