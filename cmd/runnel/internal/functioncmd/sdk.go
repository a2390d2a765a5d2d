package functioncmd

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/exec/installed"
	"github.com/runnel-io/runnel/internal/exec/runtimes"
)

func newFunctionInstallSDK(std cli.Stdio) *cobra.Command {
	return &cobra.Command{
		Use: "install-sdk [NPM_PACKAGE...]", Short: "Install the AWS SDKs for the functions on this machine",
		Long: `Install or update the AWS SDKs that handlers expect from Lambda: boto3 with pip, and the JavaScript SDKs v2 and v3
with npm. Arguments name further packages to install with v3. With a JDK and Maven on Linux, it also installs the
runtime client that Java functions need. Run it on every node; no restart is needed.

Root installs into /usr/local/share/runnel-sdk, for all users. Other users install into ~/.local/share/runnel-sdk, for
the nodes that they start. If XDG_DATA_HOME is set, it replaces both parent directories.`,
		Example: `  sudo runnel function install-sdk
  runnel function install-sdk @aws-sdk/client-ses`,
		RunE: func(cmd *cobra.Command, packages []string) error {
			defer syscall.Umask(syscall.Umask(0o022)) // the node may run as another user
			dir, skipped := installed.Root(), 0
			var failures []error
			for _, sdk := range runtimes.SDKs {
				switch err := sdk.Install(cmd.Context(), dir, packages, std.Err); {
				case errors.Is(err, runtimes.ErrNoInterpreter):
					skipped++
					fmt.Fprintf(std.Err, "skipped %s: %v\n", sdk.Title, err)
				case err != nil:
					failures = append(failures, err)
				default:
					fmt.Fprintf(std.Out, "installed %s in %s\n", sdk.Title, dir)
				}
			}
			if skipped == len(runtimes.SDKs) {
				return errors.New("none of python3, node and mvn is on PATH; install one of them first")
			}
			return errors.Join(failures...)
		},
	}
}
