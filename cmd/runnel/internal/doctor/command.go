package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

// View is the result as JSON. Its form is kept.
type View struct {
	Failures int       `json:"failures"`
	Warnings int       `json:"warnings"`
	Findings []Finding `json:"findings"`
}

// Command returns "runnel doctor".
func Command(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Operations, "table", "json")
	node := &config.Server{}
	settings := node.Settings()
	var look string
	r.Settings.Add(config.Setting{
		Name: "look", Usage: "`all|configuration|cluster`: what to check; configuration contacts no node", Default: "all", Parse: config.OneOf(&look, "all", "configuration", "cluster"),
	})
	cmd := &cobra.Command{
		Use:     "doctor",
		Short:   "Diagnose problems in a node's configuration and a running cluster",
		GroupID: "node",
		Long: `Check a node's configuration and a running cluster, and suggest fixes. Nothing is changed.

The configuration checks read the same file, environment variables and flags as "runnel server". They cover
conflicting settings, the files that the settings name, and this machine's limits, disk space and sync latency. Run
the command as the node's user.

The cluster checks use --endpoint, or else the node that the settings describe. They cover node health, clock skew,
quorums, replica counts, format versions, disks, certificates, --auth strict without peer certificates, and every
alarm of "runnel cluster status".

The exit code is 1 if any check fails. Warnings do not affect it.`,
		Example: `  runnel doctor --config /etc/runnel/runnel.conf
  runnel doctor --look configuration --data-dir /var/lib/runnel      # before the first start
  runnel doctor --look cluster --json | jq '.findings[] | select(.result != "ok")'`,
		Args: cobra.NoArgs,
	}
	settings.Bind(cmd)
	asJSON := cmd.Flags().Bool("json", false, "same as --output json")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		var all []Finding
		err := settings.Load(cli.Sources(cmd), config.Known()...)
		if look != "cluster" {
			if err != nil {
				all = Unsound(err)
			} else {
				all = Configuration(node, ThisMachine())
			}
		}
		if look != "configuration" {
			for _, f := range Running(ctx, c, node.Admin) {
				if !slices.Contains(all, f) { // the configuration may show the same fault
					all = append(all, f)
				}
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return printFindings(r, all, *asJSON)
	})
}

func printFindings(r *remote.Remote, all []Finding, asJSON bool) error {
	v := View{Count(all, Fail), Count(all, Warn), all}
	if asJSON || r.JSON() {
		if err := cli.PrintJSON(r.Out, v); err != nil {
			return err
		}
	} else {
		if err := Write(r.Out, all); err != nil {
			return err
		}
		fmt.Fprintf(r.Out, "\n%s, %s, %s\n", cli.Plural(len(all), "finding"), cli.Plural(v.Warnings, "warning"), cli.Plural(v.Failures, "failure"))
	}
	if v.Failures > 0 {
		return &cli.Failure{Code: cli.ExitFailed, Err: fmt.Errorf("found %s", cli.Plural(v.Failures, "failure"))}
	}
	return nil
}
