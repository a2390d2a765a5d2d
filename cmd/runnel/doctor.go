package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/doctor"
	"github.com/runnel-io/runnel/internal/domain/config"
)

// doctorView is the result as JSON. Its form is kept.
type doctorView struct {
	Failures int              `json:"failures"`
	Warnings int              `json:"warnings"`
	Findings []doctor.Finding `json:"findings"`
}

func newDoctor(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	node := &config.Server{}
	settings := node.Settings()
	var look string
	r.settings.Add(config.Setting{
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

The cluster checks use --endpoint. They cover node health, clock skew, quorums, replica counts, format versions,
disks, certificates, --auth strict without peer certificates, and every alarm of "runnel cluster status".

The exit code is 1 if any check fails. Warnings do not affect it.`,
		Example: `  runnel doctor --config /etc/runnel/runnel.conf
  runnel doctor --look configuration --data-dir /var/lib/runnel      # before the first start
  runnel doctor --look cluster --json | jq '.findings[] | select(.result != "ok")'`,
		Args: cobra.NoArgs,
	}
	settings.Bind(cmd)
	asJSON := cmd.Flags().Bool("json", false, "same as --output json")
	cmd = r.bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		var all []doctor.Finding
		err := settings.Load(sources(cmd), config.Known()...)
		if look != "cluster" {
			if err != nil {
				all = doctor.Unsound(err)
			} else {
				all = doctor.Configuration(node, doctor.ThisMachine())
			}
		}
		if look != "configuration" {
			for _, f := range doctor.Running(ctx, c, node.Admin) {
				if !slices.Contains(all, f) { // the configuration may show the same fault
					all = append(all, f)
				}
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return r.diagnosis(all, *asJSON)
	})
	return cmd
}

func (r *remote) diagnosis(all []doctor.Finding, asJSON bool) error {
	v := doctorView{doctor.Count(all, doctor.Fail), doctor.Count(all, doctor.Warn), all}
	if asJSON || r.json() {
		if err := printJSON(r.std.out, v); err != nil {
			return err
		}
	} else {
		if err := doctor.Write(r.std.out, all); err != nil {
			return err
		}
		fmt.Fprintf(r.std.out, "\n%s, %s, %s\n", plural(len(all), "finding"), plural(v.Warnings, "warning"), plural(v.Failures, "failure"))
	}
	if v.Failures > 0 {
		return &failure{Code: exitFailed, Err: fmt.Errorf("found %s", plural(v.Failures, "failure"))}
	}
	return nil
}
