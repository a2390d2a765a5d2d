package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/domain/config"
	"github.com/runnel-io/runnel/stream"
)

func newKey(std stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "key",
		Short:   "Manage access keys",
		GroupID: "use",
		Long: `Create, list, rotate, disable and delete access keys.

With --auth strict, a node accepts only requests signed with one of these keys. Keys are replicated to all nodes of
the cluster. These commands require operator access: run them on a node's machine, or see docs/security.md for
remote access.`,
		Example: `  runnel key create --user billing
  runnel key list
  runnel key rotate RNLABCDEFGHIJKLMNOPQ --overlap 24h`,
	}
	cmd.AddCommand(newKeyCreate(std), newKeyList(std), newKeyDisable(std), newKeyEnable(std), newKeyRotate(std), newKeyDelete(std))
	return cmd
}

// bindKey is remote's bind, with the advice that fits keys.
func bindKey(r *remote, cmd *cobra.Command, do func(ctx context.Context, c *client.Client, args []string) error) *cobra.Command {
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		err := do(ctx, c, args)
		var e *stream.Error
		if !errors.As(err, &e) {
			return err
		}
		if e.Code == stream.CodeNotFound {
			return &failure{Code: exitNotFound, Err: err, Hint: `Run "runnel key list" to list the access keys.`}
		}
		return err
	})
}

func oneKey(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil || args[0] == "" {
		return usage("specify one access key ID")
	}
	return nil
}

// keyView is a key as --output json shows it. Only a new one has its secrets.
type keyView struct {
	ID           string   `json:"id"`
	Secret       string   `json:"secret,omitempty"`
	SessionToken string   `json:"sessionToken,omitempty"`
	Account      string   `json:"account"`
	User         string   `json:"user"`
	Status       string   `json:"status"` // active, disabled or expired
	Created      string   `json:"created"`
	Expires      string   `json:"expires,omitempty"`
	Policies     []string `json:"policies"`
}

func viewOfKey(k *client.AccessKey) keyView {
	v := keyView{
		ID: k.ID, Account: k.Account, User: k.User, Status: "active", Created: moment(k.Created), Expires: moment(k.Expires),
		Policies: append([]string{}, k.Policies...),
	}
	if v.User == "" {
		v.User = k.ID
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
func (r *remote) tell(k *client.NewKey) error {
	v := viewOfKey(&k.AccessKey)
	v.Secret, v.SessionToken = k.Secret, k.SessionToken
	switch r.cfg.Output {
	case "json":
		return printJSON(r.std.out, v)
	case "env":
		fmt.Fprintf(r.std.out, "export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", v.ID, v.Secret)
		if v.SessionToken != "" {
			fmt.Fprintf(r.std.out, "export AWS_SESSION_TOKEN=%s\n", v.SessionToken)
		}
		return nil
	}
	t := newTable(r.std.out)
	t.Row("access key", v.ID)
	t.Row("secret", v.Secret)
	if v.SessionToken != "" {
		t.Row("session token", v.SessionToken)
	}
	t.Row("account", v.Account)
	t.Row("user", v.User)
	if v.Expires != "" {
		t.Row("expires", v.Expires)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(r.std.err, "Save the secret now: it cannot be shown again.")
	return nil
}

func newKeyList(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List access keys, without their secrets",
		Example: "  runnel key list\n  runnel key list --output json",
		Args:    cobra.NoArgs,
	}
	return bindKey(r, cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		keys, err := c.Keys(ctx)
		if err != nil {
			return err
		}
		views := []keyView{}
		for i := range keys {
			views = append(views, viewOfKey(&keys[i]))
		}
		if r.json() {
			return printJSON(r.std.out, views)
		}
		if len(views) == 0 {
			r.say(`There are no access keys. Create one with "runnel key create".`)
			return nil
		}
		t := newTable(r.std.out, "ACCESS KEY", "ACCOUNT", "USER", "STATUS", "CREATED", "EXPIRES")
		for _, v := range views {
			t.Row(v.ID, v.Account, v.User, v.Status, v.Created, v.Expires)
		}
		return t.Flush()
	})
}

func newKeyDisable(std stdio) *cobra.Command {
	return newKeySwitch(std, true, &cobra.Command{
		Use:     "disable ID",
		Short:   "Disable an access key on all nodes, within a second",
		Example: "  runnel key disable RNLABCDEFGHIJKLMNOPQ",
	})
}

func newKeyEnable(std stdio) *cobra.Command {
	return newKeySwitch(std, false, &cobra.Command{
		Use:     "enable ID",
		Short:   "Enable a disabled access key",
		Example: "  runnel key enable RNLABCDEFGHIJKLMNOPQ",
	})
}

func newKeySwitch(std stdio, off bool, cmd *cobra.Command) *cobra.Command {
	r := newRemote(std)
	cmd.Args = oneKey
	return bindKey(r, cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.SetKeyDisabled(ctx, args[0], off); err != nil {
			return err
		}
		state := "enabled"
		if off {
			state = "disabled"
		}
		r.say("access key %s is %s", args[0], state)
		return nil
	})
}

func newKeyRotate(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json", "env")
	var overlap time.Duration
	r.settings.Add(config.Setting{
		Name: "overlap", Usage: "`DURATION` for which the old key remains valid", Default: "24h", Parse: config.Duration(&overlap, 0, 10*365*24*time.Hour),
	})
	cmd := &cobra.Command{
		Use:     "rotate ID",
		Short:   "Replace an access key with a new one",
		Long:    "Create a new access key with the same user and policies, and show its secret once. The old key expires after --overlap.",
		Example: "  runnel key rotate RNLABCDEFGHIJKLMNOPQ\n  runnel key rotate RNLABCDEFGHIJKLMNOPQ --overlap 0s   # the old key has leaked",
		Args:    oneKey,
	}
	return bindKey(r, cmd, func(ctx context.Context, c *client.Client, args []string) error {
		k, err := c.RotateKey(ctx, args[0], overlap)
		if err != nil {
			return err
		}
		return r.tell(&k)
	})
}

func newKeyDelete(std stdio) *cobra.Command {
	r := newRemote(std)
	cmd := &cobra.Command{
		Use:     "delete ID",
		Short:   "Permanently delete an access key",
		Example: "  runnel key delete RNLABCDEFGHIJKLMNOPQ",
		Args:    oneKey,
	}
	return bindKey(r, cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.DeleteKey(ctx, args[0]); err != nil {
			return err
		}
		r.say("access key %s deleted", args[0])
		return nil
	})
}
