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

// version is set when the binary is built by make.
var version = ""

// buildVersion is the version that was linked in, else what the Go tool noted.
func buildVersion() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}

// versionText is the output of "runnel version" and "runnel --version".
func versionText() string {
	return fmt.Sprintf("runnel %s (%s, %s/%s)", buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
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
			Go      string `json:"go"`
			OS      string `json:"os"`
			Arch    string `json:"arch"`
		}{buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH}
		if output == "json" {
			return cli.PrintJSON(std.Out, v)
		}
		_, err := fmt.Fprintln(std.Out, versionText())
		return err
	})
}
