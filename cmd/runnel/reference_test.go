package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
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
	for _, cmd := range commandsBelow(newRoot(cli.Stdio{})) {
		path := cmd.CommandPath()
		o := call(t, "", append(strings.Fields(path)[1:], "--help")...)
		if o.code != cli.ExitOK || o.err != "" {
			t.Errorf("%s --help: code %d, %q", path, o.code, o.err)
		}
		if !strings.Contains(cmd.Example, path) || !strings.Contains(o.out, cmd.Example) {
			t.Errorf("%s --help has no example of its own:\n%s", path, o.out)
		}
	}
}

// TestReference compares docs/reference/commands.md with the commands. UPDATE_GOLDEN=1 rewrites the page.
func TestReference(t *testing.T) {
	t.Parallel()
	file, got := filepath.Join("..", "..", "docs", "reference", "commands.md"), reference()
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
		t.Error("docs/reference/commands.md is out of date: run make generate and review the difference")
	}
}

// TestReferenceHasEveryFlag checks that each flag in the help of a command is in the command's section
// of the page, or in a section that it links to, with its text, variable and default.
func TestReferenceHasEveryFlag(t *testing.T) {
	t.Parallel()
	sections := map[string]string{} // by anchor
	for _, section := range regexp.MustCompile(`(?m)^#+ `).Split(reference(), -1) {
		title, text, _ := strings.Cut(section, "\n")
		sections[anchor(title)] = strings.Join(strings.Fields(text), " ")
	}
	links := regexp.MustCompile(`\]\(#([a-z-]+-flags?)\)`)
	helpLines := regexp.MustCompile(`(?m)^ +((?:-\w, )?--[\w-]+)(?: \S+)?  +(?:\S+\|\S+: )?(.*)$`)
	for _, cmd := range commandsBelow(newRoot(cli.Stdio{})) {
		text := sections[anchor(cmd.CommandPath())]
		for _, link := range links.FindAllStringSubmatch(text, -1) {
			text += " " + sections[link[1]]
		}
		help := cmd.LocalFlags().FlagUsages()
		flags := helpLines.FindAllStringSubmatch(help, -1)
		if len(flags) != strings.Count(help, "\n") {
			t.Errorf("%s: cannot read the help of some flags:\n%s", cmd.CommandPath(), help)
		}
		for _, flag := range flags {
			usage := regexp.QuoteMeta(strings.Join(strings.Fields(flag[2]), " "))
			if !regexp.MustCompile(flag[1] + `( \S+)? ` + usage).MatchString(text) {
				t.Errorf("%s: the page lacks %s", cmd.CommandPath(), flag[0])
			}
		}
		if listed := strings.Count(text, "[$RUNNEL_"); listed != strings.Count(help, "[$RUNNEL_") {
			t.Errorf("%s: the page lists %d variables, unlike the help:\n%s", cmd.CommandPath(), listed, help)
		}
	}
}

const referenceIntro = `# CLI reference

<!-- Generated from the commands in cmd/runnel by "make generate". Do not edit. -->

This page lists every command and flag. ` + "`runnel COMMAND --help`" + ` and the manual pages add a full description and examples.
A flag's text names its value in
capitals or lists its choices; any other flag is a switch, such as ` + "`--wait` or `--wait=off`" + `. Flags that several
commands share are [listed once](#shared-flags). [The command line](../start/command-line.md) covers configuration, input formats and exit codes.

`

const referenceWidth = 120

// flagSet is a section of flags that the page prints once.
type flagSet struct {
	title string
	of    []string // the set has the flags that these commands share, except those of earlier sets
	flags []string
}

func sharedFlags(root *cobra.Command) []flagSet {
	sets := []flagSet{
		{title: "Connection flags", of: []string{"stream list", "stream delete"}},
		{title: "Output flag", of: []string{"stream list", "version"}},
		{title: "Rows flag", of: []string{"query", "sql"}},
		{title: "Timeout flag", of: []string{"stream delete", "cluster drain"}},
		{title: "Node flags", of: []string{"dev", "server"}},
		{title: "Server flags", of: []string{"server", "doctor"}},
		{title: "Input flags", of: []string{"put", "delivery put"}},
		{title: "Stream flags", of: []string{"stream create", "stream update"}},
		{title: "Cap flags", of: []string{"cap stream", "cap account"}},
		{title: "Queue flags", of: []string{"queue create", "queue update"}},
		{title: "Buffer flags", of: []string{"delivery create", "bench delivery"}},
		{title: "SQL flags", of: []string{"sql", "app create"}},
		{title: "Application flags", of: []string{"app create", "app update"}},
		{title: "Query flags", of: []string{"query", "chart save"}},
		{title: "Trigger flags", of: []string{"function deploy", "function trigger set"}},
		{title: "Authority flag", of: []string{"cert ca", "cert show"}},
		{title: "Certificate flags", of: []string{"cert client", "cert node"}},
		{title: "Key flags", of: []string{"key create", "env create"}},
		{title: "Folder flags", of: []string{"cluster init", "cluster bundle"}},
		{title: "Keyring flag", of: []string{"keyring create", "keyring list"}},
		{title: "Report flags", of: []string{"bench merge", "bench produce"}},
		{title: "Size flags", of: []string{"bench records", "bench verify"}},
		{title: "Payload flags", of: []string{"bench records", "bench produce"}},
		{title: "Target flags", of: []string{"bench consume", "bench verify"}},
		{title: "Duration flag", of: []string{"bench consume", "bench queue"}},
		{title: "Rate flags", of: []string{"bench produce", "bench verify"}},
		{title: "Verification flags", of: []string{"bench queue", "bench verify"}},
		{title: "Reader flags", of: []string{"bench consume", "bench mixed"}},
		{title: "Drain flag", of: []string{"bench fanout", "bench group"}},
	}
	var taken []string
	for i, set := range sets {
		first, _, _ := root.Find(strings.Fields(set.of[0]))
		second, _, _ := root.Find(strings.Fields(set.of[1]))
		others := flagLines(second)
		sets[i].flags = slices.DeleteFunc(flagLines(first), func(flag string) bool {
			return !slices.Contains(others, flag) || slices.Contains(taken, flag)
		})
		taken = append(taken, sets[i].flags...)
	}
	return slices.DeleteFunc(sets, func(set flagSet) bool { return len(set.flags) == 0 })
}

// reference renders the help of all commands as Markdown.
func reference() string {
	var b strings.Builder
	root := newRoot(cli.Stdio{})
	var index []string
	for _, cmd := range root.Commands() {
		if !cmd.Hidden {
			index = append(index, fmt.Sprintf("[%s](#runnel-%[1]s)", cmd.Name()))
		}
	}
	b.WriteString(referenceIntro + wrap("Commands: "+strings.Join(index, ", ")+".", "") + "\n")
	sets := sharedFlags(root)
	for _, cmd := range commandsBelow(root) {
		writeCommand(&b, cmd, sets)
	}
	b.WriteString("\n## Shared flags\n")
	for _, set := range sets {
		fmt.Fprintf(&b, "\n### %s\n\n```text\n%s\n```\n", set.title, flagList(set.flags))
	}
	return b.String()
}

func writeCommand(b *strings.Builder, cmd *cobra.Command, sets []flagSet) {
	heading := "##"
	if cmd.HasParent() && cmd.Parent().HasParent() {
		heading = "###"
	}
	own, links := flagLines(cmd), []string{}
	for _, set := range sets {
		rest := slices.DeleteFunc(slices.Clone(own), func(flag string) bool { return slices.Contains(set.flags, flag) })
		if len(own)-len(rest) == len(set.flags) {
			own, links = rest, append(links, fmt.Sprintf("[%s](#%s)", strings.Fields(set.title)[0], anchor(set.title)))
		}
	}
	summary := cmd.Short + "."
	if _, arguments, ok := strings.Cut(cmd.Use, " "); ok {
		summary += " Arguments: `" + arguments + "`"
	}
	fmt.Fprintf(b, "\n%s %s\n\n%s\n", heading, cmd.CommandPath(), summary)
	if len(own) > 0 {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", flagList(own))
	}
	if len(links) > 0 {
		fmt.Fprintf(b, "\n%s\n", wrap("Flags: "+strings.Join(links, ", ")+".", ""))
	}
}

// helpLine matches a flag in the help: its names, its value and its text.
var helpLine = regexp.MustCompile(`(?m)^ +((?:-\w, )?--\S+)(?: (\S+))?  +(.*)$`)

// flagLines returns each flag of cmd as "NAMES\tTEXT". The help prints the name of a flag's value both
// after the flag and in its text; once is enough.
func flagLines(cmd *cobra.Command) (lines []string) {
	for _, m := range helpLine.FindAllStringSubmatch(cmd.LocalFlags().FlagUsages(), -1) {
		names, value, text := m[1], m[2], m[3]
		switch {
		case value == "on|off[=on]":
			text = strings.TrimPrefix(text, "on|off: ")
		case !strings.Contains(text, value):
			names += " " + value
		}
		lines = append(lines, names+"\t"+text)
	}
	return lines
}

// flagList lays out the result of flagLines in two columns.
func flagList(flags []string) string {
	width := 0
	for _, flag := range flags {
		width = max(width, strings.Index(flag, "\t")+2)
	}
	var lines []string
	for _, flag := range flags {
		names, text, _ := strings.Cut(flag, "\t")
		lines = append(lines, names+wrap(text, strings.Repeat(" ", width))[len(names):])
	}
	return strings.Join(lines, "\n")
}

// wrap breaks text into indented lines of at most referenceWidth bytes.
func wrap(text, indent string) string {
	var lines []string
	for _, word := range strings.Fields(text) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+1+len(word) <= referenceWidth {
			lines[last] += " " + word
		} else {
			lines = append(lines, indent+word)
		}
	}
	return strings.Join(lines, "\n")
}

func anchor(title string) string { return strings.ReplaceAll(strings.ToLower(title), " ", "-") }
