package main

import (
	"errors"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/config"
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
		return &failure{code: exitUsage, err: err, hint: `See "` + cmd.CommandPath() + ` --help".`}
	})
	root.AddGroup(&cobra.Group{ID: "node", Title: "Node commands:"}, &cobra.Group{ID: "use", Title: "Client commands:"})
	root.AddCommand(
		newDev(std), newServer(std), newHealth(std), newDoctor(std), newCert(std), newKeyring(std), newInspect(std), newRestore(std),
		newStream(std), newGroup(std), newDelivery(std), newSchema(std), newTableCommand(std), newBucket(std), newKey(std), newCluster(std), newBackup(std),
		newSQL(std), newApp(std), newPut(std), newTail(std), newTop(std), newBench(std), newVersion(std), newMan(),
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
				if f, ok := errors.AsType[*failure](err); ok && f.hint != "" {
					hint += "\n" + f.hint
				}
				return &failure{code: exitUsage, err: err, hint: hint}
			}
			return nil
		}
	case cmd.HasSubCommands():
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return &failure{
				code: exitUsage, err: unknownCommand(cmd, args[0]),
				hint: `See "` + cmd.CommandPath() + ` --help".`,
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

// environmentKey is the context key of a function that replaces os.LookupEnv for the settings of a
// command, so that several commands with different environments can run in one process.
type environmentKey struct{}

// sources are the places that settings are read from beside the flags.
func sources(cmd *cobra.Command) config.Sources {
	lookup, ok := cmd.Context().Value(environmentKey{}).(func(string) (string, bool))
	if !ok {
		lookup = os.LookupEnv
	}
	file, _ := cmd.Flags().GetString("config")
	optional := false
	if file == "" {
		file, _ = lookup(config.EnvPrefix + "CONFIG")
	}
	if file == "" {
		file, optional = config.DefaultFile(), true
	}
	if expanded, err := config.ExpandHome(file); err == nil { // otherwise the file is reported as missing
		file = expanded
	}
	src := config.System(file, optional)
	src.Lookup, src.Known = lookup, config.Names(cmd.Root())
	return src
}

// home shortens a path below the home for people.
func home(path string) string {
	if dir, err := os.UserHomeDir(); err == nil && dir != "/" {
		if rest, ok := strings.CutPrefix(path, dir+"/"); ok {
			return "~/" + rest
		}
	}
	return path
}
