package cli

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/domain/config"
)

// EnvironmentKey is the context key of a function that replaces os.LookupEnv for the settings of a
// command, so that several commands with different environments can run in one process.
type EnvironmentKey struct{}

// Sources returns where a command's settings come from, other than its flags.
func Sources(cmd *cobra.Command) config.Sources {
	lookup, ok := cmd.Context().Value(EnvironmentKey{}).(func(string) (string, bool))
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

// OneArg requires exactly one argument, and fails with text otherwise.
func OneArg(text string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return Usage("%s", text)
		}
		return nil
	}
}

// AnyText parses a setting that may be empty.
func AnyText(p *string) func(string) error {
	return func(text string) error {
		*p = text
		return nil
	}
}
