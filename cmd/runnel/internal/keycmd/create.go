package keycmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

func newKeyCreate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keys, "table", "json", "env")
	var spec Spec
	r.Settings.Add(config.Setting{Name: "user", Usage: "user `NAME` in ARNs and policies (default: the key ID)", Parse: cli.AnyText(&spec.key.User)})
	spec.AddSettings(r.Settings)
	r.Settings.AddSwitch("session", "also issue a session token, as for temporary AWS credentials", &spec.key.Session)
	r.Settings.AddSwitch("operator", "also allow managing keys, nodes and backups; cannot be combined with --policy", &spec.operator)
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create an access key",
		Long: `Create an access key and show its secret. The secret cannot be shown again; --output env prints it as shell
variables.

IAM-style policies define what the key may do. Without --policy, it has full access to the streams, delivery
streams, schemas, tables, buckets, SQL applications, metrics, logs, parameters, KMS keys and stacks of its account, and
may call functions. It may not upload function code, or write, pass or assume roles. --rights and --streams choose
other built-in policies.`,
		Example: `  runnel key create --user billing
  runnel key create --user reports --policy read-only.json
  runnel key create --user sensors --rights produce --streams readings
  runnel key create --user admin --operator
  eval "$(runnel key create --expires 12h --output env)"`,
		Args: cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		k, err := spec.Create(ctx, c, spec.key.User)
		if err != nil {
			return err
		}
		return tell(r, &k)
	})
}
