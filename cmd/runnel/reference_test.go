package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/domain/config"
)

// commandsBelow returns cmd and its visible descendants, in the order of the help.
func commandsBelow(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			all = append(all, commandsBelow(sub)...)
		}
	}
	return all
}

func TestEveryCommandHasHelpAndAnExample(t *testing.T) {
	t.Parallel()
	for _, cmd := range commandsBelow(newRoot(stdio{})) {
		path := cmd.CommandPath()
		o := call(t, "", append(strings.Fields(path)[1:], "--help")...)
		if o.code != exitOK || o.err != "" {
			t.Errorf("%s --help: code %d, %q", path, o.code, o.err)
		}
		if !strings.Contains(cmd.Example, path) || !strings.Contains(o.out, cmd.Example) {
			t.Errorf("%s --help has no example of its own:\n%s", path, o.out)
		}
	}
}

// TestReference compares docs/cli-reference.md with the commands. UPDATE_GOLDEN=1 rewrites the page.
func TestReference(t *testing.T) {
	t.Parallel()
	file, got := filepath.Join("..", "..", "docs", "cli-reference.md"), reference()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Error("docs/cli-reference.md is out of date: run make generate and review the difference")
	}
}

const referenceIntro = `# CLI reference

<!-- Generated from the commands in cmd/runnel by "make generate". Do not edit. -->

This page has the help of every command. [The command line](cli.md) covers configuration, input formats and exit codes.

`

const referenceWidth = 120

// reference renders the help of all commands as Markdown. The connection flags are listed once.
func reference() string {
	var b strings.Builder
	commands := commandsBelow(newRoot(stdio{}))
	b.WriteString(referenceIntro + "| Command | Purpose |\n|---|---|\n")
	for _, cmd := range commands[0].Commands() {
		if !cmd.Hidden {
			fmt.Fprintf(&b, "| [`%s`](#runnel-%[1]s) | %s |\n", cmd.Name(), cmd.Short)
		}
	}
	connection := &cobra.Command{}
	newRemote(stdio{}).settings.Bind(connection)
	fmt.Fprintf(&b, "\n## Connection flags\n\nCommands that connect to a node share these flags.\n\n```text\n%s```\n",
		connection.Flags().FlagUsagesWrapped(referenceWidth))
	for _, cmd := range commands {
		writeCommand(&b, cmd, connection)
	}
	return b.String()
}

func writeCommand(b *strings.Builder, cmd, connection *cobra.Command) {
	heading := "##"
	if cmd.HasParent() && cmd.Parent().HasParent() {
		heading = "###"
	}
	fmt.Fprintf(b, "\n%s %s\n\n%s.", heading, cmd.CommandPath(), cmd.Short)
	flags := cmd.LocalFlags()
	if flags.Lookup("endpoint") != nil {
		b.WriteString(" Also takes the [connection flags](#connection-flags).")
		for _, name := range config.Names(connection) {
			f := flags.Lookup(name)
			f.Hidden = f.Usage == connection.Flags().Lookup(name).Usage
		}
	}
	parts := []string{"Usage:\n  " + cmd.UseLine(), cmd.Long, "Examples:\n" + cmd.Example}
	if flags.HasAvailableFlags() {
		parts = append(parts, "Flags:\n"+strings.TrimRight(flags.FlagUsagesWrapped(referenceWidth), "\n"))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	fmt.Fprintf(b, "\n\n```text\n%s\n```\n", strings.Join(parts, "\n\n"))
}
