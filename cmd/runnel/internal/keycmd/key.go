// Package keycmd holds the "runnel key" commands.
package keycmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

var keys = remote.Resource{ListHint: `Run "runnel key list" to list the access keys.`, OperatorsOnly: true}

// New returns "runnel key".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "key",
		Short:   "Manage access keys",
		GroupID: "use",
		Long: `Create, list, rotate, disable and delete access keys.

With --auth strict, a node accepts only requests signed with one of these keys. Keys are replicated to all nodes of
the cluster. These commands require operator access: run them on a node's machine, or see docs/operations/security.md for
remote access.`,
		Example: `  runnel key create --user billing
  runnel key list
  runnel key rotate RNLABCDEFGHIJKLMNOPQ --overlap 24h`,
	}
	cmd.AddCommand(newKeyCreate(std), newKeyList(std), newKeyDisable(std), newKeyEnable(std), newKeyRotate(std), newKeyDelete(std))
	return cmd
}

func oneKey(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil || args[0] == "" {
		return cli.Usage("specify one access key ID")
	}
	return nil
}

func viewOfKey(k client.AccessKey) remote.Key {
	v := remote.Key{
		ID: k.ID, Account: k.Account, User: cmp.Or(k.User, k.ID), Status: "active", Created: cli.Moment(k.Created), Expires: cli.Moment(k.Expires),
		Policies: append([]string{}, k.Policies...),
	}
	switch {
	case k.Disabled:
		v.Status = "disabled"
	case !k.Expires.IsZero() && time.Now().After(k.Expires):
		v.Status = "expired"
	}
	return v
}

// tell shows a new key, the only time that its secrets are seen.
func tell(r *remote.Remote, k *client.NewKey) error {
	v := viewOfKey(k.AccessKey)
	v.Secret, v.SessionToken = k.Secret, k.SessionToken
	switch r.Config.Output {
	case "json":
		return cli.PrintJSON(r.Out, v)
	case "env":
		fmt.Fprintf(r.Out, "export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", v.ID, v.Secret)
		if v.SessionToken != "" {
			fmt.Fprintf(r.Out, "export AWS_SESSION_TOKEN=%s\n", v.SessionToken)
		}
		return nil
	}
	t := cli.NewTable(r.Out)
	t.Row("access key", v.ID)
	t.Row("secret", v.Secret)
	t.Optional("session token", v.SessionToken)
	t.Row("account", v.Account)
	t.Row("user", v.User)
	t.Optional("expires", v.Expires)
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(r.Err, "Save the secret now: it cannot be shown again.")
	return nil
}

func newKeyList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keys, "table", "json")
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List access keys, without their secrets",
		Example: "  runnel key list\n  runnel key list --output json",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		all, err := c.Keys(ctx)
		if err != nil {
			return err
		}
		none := `There are no access keys. Create one with "runnel key create".`
		return remote.List(r, remote.Views(all, viewOfKey), none, []string{"ACCESS KEY", "ACCOUNT", "USER", "STATUS", "CREATED", "EXPIRES"}, func(t *cli.Table, v remote.Key) {
			t.Row(v.ID, v.Account, v.User, v.Status, v.Created, v.Expires)
		})
	})
}

func newKeyDisable(std cli.Stdio) *cobra.Command {
	return newKeySwitch(std, "disabled", &cobra.Command{
		Use:     "disable ID",
		Short:   "Disable an access key on all nodes, within a second",
		Example: "  runnel key disable RNLABCDEFGHIJKLMNOPQ",
	})
}

func newKeyEnable(std cli.Stdio) *cobra.Command {
	return newKeySwitch(std, "enabled", &cobra.Command{
		Use:     "enable ID",
		Short:   "Enable a disabled access key",
		Example: "  runnel key enable RNLABCDEFGHIJKLMNOPQ",
	})
}

func newKeySwitch(std cli.Stdio, state string, cmd *cobra.Command) *cobra.Command {
	r := remote.New(std, keys)
	cmd.Args = oneKey
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.SetKeyDisabled(ctx, args[0], state == "disabled"), "access key %s is %s", args[0], state)
	})
}

func newKeyRotate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keys, "table", "json", "env")
	var overlap time.Duration
	r.Settings.Add(config.Setting{
		Name: "overlap", Usage: "`DURATION` for which the old key remains valid", Default: "24h", Parse: config.Duration(&overlap, 0, 10*365*24*time.Hour),
	})
	cmd := &cobra.Command{
		Use:     "rotate ID",
		Short:   "Replace an access key with a new one",
		Long:    "Create a new access key with the same user and policies, and show its secret once. The old key expires after --overlap.",
		Example: "  runnel key rotate RNLABCDEFGHIJKLMNOPQ\n  runnel key rotate RNLABCDEFGHIJKLMNOPQ --overlap 0s   # the old key has leaked",
		Args:    oneKey,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		k, err := c.RotateKey(ctx, args[0], overlap)
		if err != nil {
			return err
		}
		return tell(r, &k)
	})
}

func newKeyDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keys)
	cmd := &cobra.Command{
		Use:     "delete ID",
		Short:   "Permanently delete an access key",
		Example: "  runnel key delete RNLABCDEFGHIJKLMNOPQ",
		Args:    oneKey,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.DeleteKey(ctx, args[0]), "access key %s deleted", args[0])
	})
}
