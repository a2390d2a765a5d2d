// Package setupcmd holds the commands that set up the machines of a cluster: "runnel cluster init", "bundle" and "install".
package setupcmd

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clusterdir"
	"github.com/runnel-io/runnel/internal/config"
)

// bindFlags is like cli.Bind for a command that writes configuration files, and therefore reads none.
func bindFlags(cmd *cobra.Command, s *config.Settings, run func(ctx context.Context, args []string) error) *cobra.Command {
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(config.Sources{}); err != nil {
			return err
		}
		return run(cmd.Context(), args)
	}
	return cmd
}

// folderSettings adds the options that init and bundle share.
func folderSettings(cmd *cobra.Command, dir *string, c *clusterdir.Change, dirFromFlag bool) *config.Settings {
	s := &config.Settings{}
	s.Add(config.Setting{Name: "cluster-dir", FlagOnly: dirFromFlag, Usage: "`DIR` of the cluster's bundles, keys and other files", Default: "runnel-cluster", Parse: config.Text(dir)})
	s.Add(config.Setting{
		Name: "balancer", FlagOnly: true, List: true, Usage: "`HOST[:PORT]` of the load balancer that applications use, followed by any other comma-separated hosts for the server certificates",
		Parse: func(text string) error {
			if s.FromFlag("balancer") {
				c.Balancer = &text
			}
			return nil
		},
	})
	s.Add(config.Setting{
		Name: "environment", FlagOnly: true, Usage: "`FILE` of NAME=VALUE lines with all variables of the nodes, such as an object store's AWS_ACCESS_KEY_ID", Parse: cli.AnyText(&c.Environment),
	})
	cmd.Flags().StringArrayVar(&c.Set, "set", nil, "`NAME=VALUE`: a setting of \"runnel server\" for all nodes, or NAME@HOST=VALUE for one; may be repeated")
	return s
}

// Init returns "runnel cluster init".
func Init(std cli.Stdio) *cobra.Command {
	var dir string
	var change clusterdir.Change
	cmd := &cobra.Command{
		Use:   "init HOST...",
		Short: "Write everything that a new, secured cluster needs",
		Long: `Write a folder with a bundle for each node, a configuration for your CLI, and files for HAProxy and Prometheus. The
cluster uses TLS, requires access keys, and has --local-operators off. HOST is an IP address or a name.

The command contacts no machine. It exits with code 10 if the folder exists. Keep the folder private, and keep a copy:
it holds the key ring and the CAs' keys, and "runnel cluster bundle" needs it to renew certificates and add nodes.

--set copies the files of delivery-ca, delivery-secrets, iceberg-token, keyring, oidc-keys, spark-conf, trino-ca,
trino-password-file and trino-token-file from this machine into the bundles. Other paths are absolute paths on the nodes.`,
		Example: `  runnel cluster init 10.0.0.1 10.0.0.2 10.0.0.3 --balancer 10.0.0.10
  runnel cluster init a.example.com b.example.com c.example.com --balancer runnel.example.com:443 \
    --set 'tier-to=s3://records/runnel?region=eu-west-1' --environment store.env --set zone@a.example.com=rack1`,
		Args: cli.Args(1, math.MaxInt, "specify the nodes' addresses or names, for example: 10.0.0.1 10.0.0.2 10.0.0.3"),
	}
	return bindFlags(cmd, folderSettings(cmd, &dir, &change, true), func(ctx context.Context, hosts []string) error {
		change.Add = hosts
		r, err := clusterdir.Init(ctx, dir, change, time.Now())
		if err != nil {
			return err
		}
		report(std, r)
		fmt.Fprintf(std.Out, `
Next:
  1. Copy each bundle to its machine, and run there: sudo runnel cluster install %s
  2. Run here: export RUNNEL_CONFIG=%s
  3. Give an application its key: runnel env create APP --out APP.env
Keep %s private, and keep a copy: encrypted records cannot be read without it.
`, filepath.Base(r.Bundles[0].File), cli.ShellQuote(r.Config), dir)
		return nil
	})
}

// Bundle returns "runnel cluster bundle".
func Bundle(std cli.Stdio) *cobra.Command {
	var dir string
	var change clusterdir.Change
	cmd := &cobra.Command{
		Use:   "bundle",
		Short: "Renew certificates, change settings, or add a node to the cluster's folder",
		Long: `Rewrite the folder of "runnel cluster init" with the given changes, and with new certificates for one year. The
command contacts no machine: install the new bundles with "runnel cluster install", one node at a time. After a change to
the key ring, change nothing else, and install them on all nodes at once.

Without --cluster-dir or its variable, the command changes the folder that contains the configuration file, if there is one.

Use --add and --remove only for a cluster that is running. Afterwards the bundles only join it, and cannot form a new
one. --remove only forgets the host; drain and remove the node first.

If you have edited runnel.conf, haproxy.cfg, prometheus.yml or alerts.yml, the command keeps your file and writes
NAME.new beside it.`,
		Example: `  runnel cluster bundle                    # renew the certificates
  runnel cluster bundle --add 10.0.0.4
  runnel cluster bundle --set function-uploads=on --unset quotas`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringSliceVar(&change.Add, "add", nil, "comma-separated `HOSTS` of new nodes")
	cmd.Flags().StringSliceVar(&change.Remove, "remove", nil, "comma-separated `HOSTS` of nodes that have left the cluster")
	cmd.Flags().StringSliceVar(&change.Unset, "unset", nil, "comma-separated `NAMES` of settings, each NAME or NAME@HOST, that return to their defaults")
	s := folderSettings(cmd, &dir, &change, false)
	return cli.Bind(cmd, s, func(ctx context.Context, _ []string) error {
		if own := folderOfConfig(cli.Sources(cmd)); own != "" && !s.FromFlag("cluster-dir") && !sameFile(own, dir) {
			dir = own
		}
		r, err := clusterdir.Update(ctx, dir, change, time.Now())
		if err != nil {
			return err
		}
		report(std, r)
		order := "each machine, one at a time."
		if r.KeyringChanged {
			order = "all machines at once, because the key ring has changed:\n" +
				"a node with the old one cannot read what the others encrypt with a new secret.\n" +
				"If settings or variables have changed too, the nodes restart, so go through them one at a time without a pause."
		}
		fmt.Fprintln(std.Out, "\nNext, run \"sudo runnel cluster install BUNDLE\" on", order)
		if r.AddressesChanged {
			fmt.Fprintln(std.Out, "The addresses have changed, so also give HAProxy and Prometheus their new files.")
		}
		return nil
	})
}

// folderOfConfig returns the cluster's folder that contains the configuration file, or "" if there is none or a
// variable names a folder. After a move or a copy, the file's own cluster-dir still names the original.
func folderOfConfig(src config.Sources) string {
	named, _ := src.Lookup(config.EnvPrefix + "CLUSTER_DIR")
	file, err := filepath.EvalSymlinks(src.File)
	if named != "" || src.File == "" || err != nil || !clusterdir.IsFolder(filepath.Dir(file)) {
		return ""
	}
	return filepath.Dir(file)
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func report(std cli.Stdio, r *clusterdir.Result) {
	t := cli.NewTable(std.Out, "NODE", "BUNDLE")
	for _, b := range r.Bundles {
		t.Row(b.Host, b.File)
	}
	_ = t.Flush() // the files are written, whether or not anybody reads this
	fmt.Fprintf(std.Out, "The certificates expire on %s.\n", r.Expires.UTC().Format(time.DateOnly))
	for _, note := range r.Notes {
		fmt.Fprintln(std.Err, "note:", note)
	}
}
