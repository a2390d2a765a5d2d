package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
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
		file, _ = defaultFile(cmd, NodeConfigDir)
		optional = true
	}
	if expanded, err := config.ExpandHome(file); err == nil { // otherwise the file is reported as missing
		file = expanded
	}
	src := config.System(file, optional)
	src.Lookup, src.Known = lookup, config.Names(cmd.Root())
	return src
}

// The files that "runnel cluster install" leaves on a node's machine.
const (
	NodeConfigDir   = "/etc/runnel"
	NodeConfigFile  = "runnel.conf"
	NodeInstallFile = "installed.json"
)

// defaultFile returns the user's configuration file. If there is none, a command that calls a node uses the
// configuration of the bundle on this machine. denied reports that this user may not read that one.
func defaultFile(cmd *cobra.Command, nodeDir string) (file string, denied bool) {
	own := config.DefaultFile()
	has := func(flag string) bool { return cmd.Flags().Lookup(flag) != nil }
	callsNode := has("endpoint") || (has("admin") || has("http")) && !has("data-dir")
	if _, err := os.Stat(own); err == nil || !callsNode {
		return own, false
	}
	if _, err := os.Stat(filepath.Join(nodeDir, NodeInstallFile)); err != nil {
		return own, false
	}
	f, err := os.Open(filepath.Join(nodeDir, NodeConfigFile))
	if err != nil {
		return own, errors.Is(err, fs.ErrPermission)
	}
	defer f.Close()
	return f.Name(), false
}

// Stdio is where a command reads and writes.
type Stdio struct {
	In       io.Reader
	Out, Err io.Writer
}

// Bind gives cmd a flag for each setting, and makes it call run once the settings are loaded.
func Bind(cmd *cobra.Command, s *config.Settings, run func(ctx context.Context, args []string) error) *cobra.Command {
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(Sources(cmd), config.Known()...); err != nil {
			return err
		}
		return run(cmd.Context(), args)
	}
	return cmd
}

// AddOutput adds --output to a command that needs no node.
func AddOutput(s *config.Settings, format *string) {
	s.Add(config.Setting{Name: "output", Usage: "output `FORMAT`: table or json", Default: "table", Parse: config.OneOf(format, "table", "json")})
}

// Args requires from least to most arguments, and fails with text otherwise.
func Args(least, most int, text string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return Usage("%s", text)
		}
		return nil
	}
}

// OneArg requires exactly one argument, and fails with text otherwise.
func OneArg(text string) cobra.PositionalArgs { return Args(1, 1, text) }

// UTF8 adds [CheckUTF8] to a check of arguments.
func UTF8(check cobra.PositionalArgs) cobra.PositionalArgs {
	return cobra.MatchAll(check, func(_ *cobra.Command, args []string) error { return CheckUTF8(args...) })
}

// AnyText parses a setting that may be empty.
func AnyText(p *string) func(string) error {
	return func(text string) error {
		*p = text
		return nil
	}
}

// OptionalValue parses a setting only if it is not empty.
func OptionalValue(parse func(string) error) func(string) error {
	return func(text string) error {
		if text == "" {
			return nil
		}
		return parse(text)
	}
}

// CheckUTF8 rejects arguments that a gRPC string cannot hold.
func CheckUTF8(args ...string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return Usage("%q is not valid UTF-8", arg)
		}
	}
	return nil
}

// MaxTextFile limits the decoded size of a file that is read whole.
const MaxTextFile = 1 << 20

// ReadJSON returns the text of a file that holds one valid JSON value.
func ReadJSON(name string, limit int) ([]byte, error) {
	text, err := textfile.ReadFile(name, limit)
	if err != nil {
		return nil, err
	}
	if err := textfile.CheckJSON(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}
