package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/doctor"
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
		Name: "look", Usage: "`all|configuration|cluster`: at what", Default: "all", Parse: config.OneOf(&look, "all", "configuration", "cluster"),
	})
	cmd := &cobra.Command{
		Use:     "doctor",
		Short:   "Find what is wrong with a configuration and a running cluster",
		GroupID: "node",
		Long: `Look at the configuration of a node and at a running cluster, and say what to change. Nothing is changed.

The configuration is what "runnel server" would read: the same file, variables and flags. Its settings are held against each other, against the
files that they name, and against this machine: its limits, the disk of the data directory, and how long that takes to sync. Run
it as the user that the node runs as.

The cluster is that of --endpoint: whether every node answers, its clocks, quorums, replicas, versions, disks and certificates.
It warns about a group with fewer replicas than the replication factor, and about --auth strict without peer certificates.

The exit code is 1 if something fails. Warnings do not change it.`,
		Example: `  runnel doctor --config /etc/runnel/runnel.conf
  runnel doctor --look configuration --data-dir /var/lib/runnel      # before the first start
  runnel doctor --look cluster --json | jq '.findings[] | select(.result != "ok")'`,
		Args: cobra.NoArgs,
	}
	settings.Bind(cmd)
	asJSON := cmd.Flags().Bool("json", false, "the same as --output json")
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
			for _, f := range doctor.Cluster(ctx, c, node.Admin, time.Now) {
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
		return &failure{code: exitFailed, err: fmt.Errorf("%s to mend", plural(v.Failures, "failure"))}
	}
	return nil
}
