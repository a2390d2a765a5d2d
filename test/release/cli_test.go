//go:build release

package release

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// hiddenCommands are released commands that no help page lists.
var hiddenCommands = []string{"man"}

func TestCommandLine(t *testing.T) { forEachRelease(t, testCommandLine) }

func testCommandLine(t *testing.T, r release) {
	commands := listOf(t, r, "commands.json", func() map[string]cliCommand { return listCommands(helpOf(t, r.program(t))) })
	released := func(path []string) cliCommand { return commands[commandName(path)] }
	current := helpOf(t, currentProgram(t))
	// If the help's layout changed, the comparison could pass without seeing any flags.
	want := cliFlag{Argument: "required", Variable: "RUNNEL_GRPC", Preset: "127.0.0.1:7070"}
	if got := released([]string{"server"}).Flags["grpc"]; got != want {
		t.Fatalf("the released server's --grpc was parsed as %+v, want %+v", got, want)
	}
	found := diffCommand(released, current, nil)
	for _, name := range hiddenCommands {
		found = append(found, diffCommand(released, current, []string{name})...)
	}
	found.wantNone(t)
}

func TestCommandLineFindsPlantedBreaks(t *testing.T) {
	t.Parallel()
	// program returns the help of a small command tree, after plant has changed its leaf.
	program := func(plant func(leaf *cobra.Command)) helpFunc {
		return func(path []string) cliCommand {
			root, group := &cobra.Command{Use: "runnel"}, &cobra.Command{Use: "stream"}
			leaf := &cobra.Command{Use: "create NAME", Short: "Create a stream", Run: func(*cobra.Command, []string) {}}
			leaf.Flags().IntP("shards", "s", 1, "`COUNT` of shards [$RUNNEL_SHARDS]")
			leaf.Flags().Bool("wait", false, "wait for it")
			root.AddCommand(group)
			group.AddCommand(leaf)
			plant(leaf)
			var out strings.Builder
			root.SetOut(&out)
			root.SetErr(&out)
			root.SetArgs(append(slices.Clone(path), "--help"))
			_ = root.Execute() // An error leaves no usage line in the output.
			return parseHelp(out.String())
		}
	}
	for _, c := range []struct {
		name, want string
		plant      func(*cobra.Command)
	}{
		{"flag added", "", func(c *cobra.Command) { c.Flags().Int("more", 0, "more") }},
		{"help rewritten", "", func(c *cobra.Command) { c.Flag("shards").Usage = "`N` shards (default: few) [$RUNNEL_SHARDS]" }},
		{"command renamed with an alias", "", func(c *cobra.Command) { c.Use, c.Aliases = "add NAME", []string{"create"} }},
		{"command renamed", "runnel stream create: removed", func(c *cobra.Command) { c.Use = "add NAME" }},
		{"flag renamed", "runnel stream create --shards: removed", func(c *cobra.Command) { c.Flag("shards").Name = "count" }},
		{"shorthand removed", `shorthand changed from "s" to ""`, func(c *cobra.Command) { c.Flag("shards").Shorthand = "" }},
		{"default changed", `default changed from "1" to "2"`, func(c *cobra.Command) { c.Flag("shards").DefValue = "2" }},
		{"default added", `default changed from "" to "true"`, func(c *cobra.Command) { c.Flag("wait").DefValue = "true" }},
		{"variable renamed", `variable changed from "RUNNEL_SHARDS"`, func(c *cobra.Command) { c.Flag("shards").Usage = "`N` [$RUNNEL_N]" }},
		{"argument made optional", `argument changed from "required"`, func(c *cobra.Command) { c.Flag("shards").NoOptDefVal = "4" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			diffCommand(program(func(*cobra.Command) {}), program(c.plant), nil).want(t, c.want)
		})
	}
}

// helpFunc parses what a program prints for a command path followed by --help.
type helpFunc func(path []string) cliCommand

func helpOf(t *testing.T, p processes.Program) helpFunc {
	p = p.With("HOME=/nonexistent") // the same in every run, because defaults include it
	return func(path []string) cliCommand {
		return parseHelp(p.Run(t, append(slices.Clone(path), "--help")...).Stdout)
	}
}

func commandName(path []string) string { return strings.Join(append([]string{"runnel"}, path...), " ") }

// listCommands returns all commands of a program by name.
func listCommands(help helpFunc) map[string]cliCommand {
	commands := map[string]cliCommand{}
	var visit func(path ...string)
	visit = func(path ...string) {
		command := help(path)
		commands[commandName(path)] = command
		for _, sub := range command.Subcommands {
			visit(append(slices.Clone(path), sub)...)
		}
	}
	visit()
	for _, name := range hiddenCommands {
		visit(name)
	}
	return commands
}

// diffCommand compares the command at path, and the commands below it.
func diffCommand(oldHelp, newHelp helpFunc, path []string) (found breaks) {
	name := commandName(path)
	old, new := oldHelp(path), newHelp(path)
	// For an unknown subcommand, cobra prints the help of its parent.
	if new.Depth != len(path)+1 {
		found.addf("%s: removed", name)
		return found
	}
	for _, flag := range slices.Sorted(maps.Keys(old.Flags)) {
		was := old.Flags[flag]
		is, ok := new.Flags[flag]
		if !ok {
			found.addf("%s --%s: removed", name, flag)
			continue
		}
		compare := func(what, was, is string, mayBeAdded bool) {
			if was != is && (was != "" || !mayBeAdded) {
				found.addf("%s --%s: %s changed from %q to %q", name, flag, what, was, is)
			}
		}
		compare("shorthand", was.Shorthand, is.Shorthand, true)
		compare("environment variable", was.Variable, is.Variable, true)
		compare("argument", was.Argument, is.Argument, false)
		compare("default", was.Preset, is.Preset, false)
	}
	for _, sub := range old.Subcommands {
		found = append(found, diffCommand(oldHelp, newHelp, append(slices.Clone(path), sub))...)
	}
	return found
}

// cliCommand is what a help page says about a command.
type cliCommand struct {
	Depth       int                `json:",omitempty"` // the number of words in the command's path, including "runnel"
	Subcommands []string           `json:",omitempty"`
	Flags       map[string]cliFlag `json:",omitempty"`
}

type cliFlag struct {
	Shorthand string `json:",omitempty"`
	Argument  string `json:",omitempty"` // "required", "[=VALUE]" if it is optional, or "" if there is none
	Variable  string `json:",omitempty"`
	Preset    string `json:",omitempty"` // the default
}

var (
	usageLine    = regexp.MustCompile(`(?m)^Usage:\n  ([a-z][a-z0-9-]*(?: [a-z][a-z0-9-]*)*)`)
	commandLine  = regexp.MustCompile(`^  ([a-z][a-z0-9-]*) `)
	flagLine     = regexp.MustCompile(`^  (?:-(\w), |    )--([\w-]+)( [^ \[]+)?(\[=\S*\])?   (.*)`)
	flagVariable = regexp.MustCompile(`\[\$(\w+)`)
	// pflag appends the default to the description. Text such as "(default: none)" is prose.
	flagDefault = regexp.MustCompile(` \(default ([^()]*)\)$`)
)

func parseHelp(help string) cliCommand {
	c := cliCommand{Flags: map[string]cliFlag{}}
	usage := usageLine.FindStringSubmatchIndex(help)
	if usage == nil {
		return c
	}
	c.Depth = len(strings.Fields(help[usage[2]:usage[3]]))
	section := "Usage:"
	for line := range strings.SplitSeq(help[usage[0]:], "\n") {
		if !strings.HasPrefix(line, " ") && strings.HasSuffix(line, ":") {
			section = line
		}
		if section == "Usage:" || section == "Examples:" || section == "Aliases:" {
			continue
		}
		if m := commandLine.FindStringSubmatch(line); m != nil {
			c.Subcommands = append(c.Subcommands, m[1])
		}
		if m := flagLine.FindStringSubmatch(line); m != nil {
			f := cliFlag{Shorthand: m[1], Argument: m[4], Variable: submatch(flagVariable, m[5]), Preset: submatch(flagDefault, m[5])}
			if m[3] != "" && m[4] == "" {
				f.Argument = "required"
			}
			c.Flags[m[2]] = f
		}
	}
	return c
}

func submatch(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}
