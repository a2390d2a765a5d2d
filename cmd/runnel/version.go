package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

// version is the number of the release that this source is, or will become. The Makefile reads it from this line.
// A packager can replace it with -ldflags "-X main.version=TEXT".
var version = "0.4.0"

// buildCommit returns the commit that the binary was built from, which tells builds between two releases apart.
// It is empty if the go command did not record it, as with "go run" or outside a git checkout.
func buildCommit() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return setting.Value
			}
		}
	}
	return ""
}

// versionText is the output of "runnel version" and "runnel --version".
func versionText() string {
	return fmt.Sprintf("runnel %s (%s, %s/%s)", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// addVersionFlag adds --version. Cobra's own flag needs a template to print our text, and
// text/template stops the linker from dropping unused methods, which costs 14 MiB.
func addVersionFlag(root *cobra.Command) {
	asked, otherwise := root.Flags().BoolP("version", "v", false, "print the version"), root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if !*asked {
			return otherwise(cmd, args)
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), versionText())
		return err
	}
}

func newVersion(std cli.Stdio) *cobra.Command {
	var output string
	s := &config.Settings{}
	cli.AddOutput(s, &output)
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  runnel version\n  runnel version --output json",
		Args:    cobra.NoArgs,
	}
	return cli.Bind(cmd, s, func(_ context.Context, _ []string) error {
		v := struct {
			Version string `json:"version"`
			Commit  string `json:"commit,omitempty"`
			Go      string `json:"go"`
			OS      string `json:"os"`
			Arch    string `json:"arch"`
		}{version, buildCommit(), runtime.Version(), runtime.GOOS, runtime.GOARCH}
		if output == "json" {
			return cli.PrintJSON(std.Out, v)
		}
		_, err := fmt.Fprintln(std.Out, versionText())
		return err
	})
}
