package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// Keyring returns "runnel keyring".
func Keyring(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "keyring",
		Short:   "Manage the keys for stream encryption",
		GroupID: "node",
		Long: `Manage a key ring: the file of master keys that encrypt the data keys of streams (StartStreamEncryption). Every node
needs a copy of the same file (runnel server --keyring FILE) and reloads it when it changes. "runnel dev" creates a
key ring automatically.

Keep a copy of the file, separate from your backups. Encrypted records cannot be read without it, and anyone who has
it can decrypt them.`,
		Example: `  runnel keyring create --keyring /etc/runnel/keyring.json
  runnel keyring create --keyring /etc/runnel/keyring.json --alias orders
  runnel keyring rotate --keyring /etc/runnel/keyring.json alias/orders
  runnel keyring list --keyring /etc/runnel/keyring.json`,
	}
	cmd.AddCommand(newKeyringCreate(std), newKeyringRotate(std), newKeyringState(std, keyring.Disabled), newKeyringState(std, keyring.Enabled), newKeyringList(std))
	return cmd
}

// ringCommand is a command on the ring in a file.
func ringCommand(cmd *cobra.Command, s *config.Settings, run func(path string, args []string) error) *cobra.Command {
	var path string
	s.Add(config.Setting{
		Name: "keyring", Usage: "key ring `FILE`", Default: config.DefaultKeyring(config.DefaultDataDir("dev")), Parse: config.Text(&path),
	})
	return cli.Bind(cmd, s, func(_ context.Context, args []string) error {
		return KeyringFailure(path, run(path, args))
	})
}

// KeyKeyringFailure adds an exit code and advice to an error about the key ring at path.
func KeyringFailure(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("key ring %s not found", cli.Home(path)), Hint: `Create it with "runnel keyring create", or specify another file with --keyring.`}
	case errors.Is(err, keyring.ErrExists):
		return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: "Choose another name with --alias."}
	case errors.Is(err, keyring.ErrName):
		return &cli.Failure{Code: cli.ExitUsage, Err: err}
	case errors.Is(err, keyring.ErrDamaged):
		return &cli.Failure{Code: cli.ExitCorrupt, Err: err, Hint: "Restore the file from a copy."}
	case errors.Is(err, keyring.ErrBusy):
		return &cli.Failure{Code: cli.ExitLocked, Err: err}
	}
	return err
}

func newKeyringCreate(std cli.Stdio) *cobra.Command {
	var alias string
	s := &config.Settings{}
	s.Add(config.Setting{Name: "alias", Usage: "alias `NAME` of the key, with or without the alias/ prefix", Default: keyring.DefaultAlias, Parse: config.Text(&alias)})
	cmd := &cobra.Command{
		Use:     "create",
		Short:   "Create a key, and the key ring if it does not exist",
		Example: "  runnel keyring create --keyring /etc/runnel/keyring.json --alias orders",
		Args:    cobra.NoArgs,
	}
	return ringCommand(cmd, s, func(path string, _ []string) error {
		var made *keyring.Key
		err := keyring.Update(path, func(r *keyring.Ring) (err error) {
			made, err = r.Create(alias, time.Now())
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			return cli.Usage("the directory of %s does not exist", cli.Home(path))
		}
		if err == nil {
			fmt.Fprintf(std.Out, "created key %s, alias/%s, in %s\n", made.ID, made.Aliases[0], cli.Home(path))
		}
		return err
	})
}

// changeKey changes the key that a command names.
func changeKey(path, name string, change func(*keyring.Key)) (id string, err error) {
	if _, err := keyring.Read(path); err != nil { // Update would make one
		return "", err
	}
	return id, keyring.Update(path, func(r *keyring.Ring) error {
		k, err := r.Find(name)
		if stream.CodeOf(err) == stream.CodeKeyNotFound {
			return &cli.Failure{Code: cli.ExitNotFound, Err: err, Hint: `Run "runnel keyring list" to list the keys.`}
		}
		if err == nil {
			id = k.ID
			change(k)
		}
		return err
	})
}

const nameKey = "specify one key by its ID or as alias/NAME"

func newKeyringRotate(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate KEY",
		Short: "Add a new secret to a key",
		Long: `Add a new secret to a key. New data keys are encrypted with it. Older secrets stay in the key ring, so existing data
remains readable. Copy the file to all nodes at once: a node without the new secret cannot read what is encrypted with it.`,
		Example: "  runnel keyring rotate --keyring /etc/runnel/keyring.json alias/orders",
		Args:    cli.OneArg(nameKey),
	}
	return ringCommand(cmd, &config.Settings{}, func(path string, args []string) error {
		secrets := 0
		id, err := changeKey(path, args[0], func(k *keyring.Key) {
			k.Rotate(time.Now())
			secrets = len(k.Versions)
		})
		if err == nil {
			fmt.Fprintf(std.Out, "rotated key %s; it now has %s\n", id, cli.Plural(secrets, "secret"))
		}
		return err
	})
}

func newKeyringState(std cli.Stdio, to keyring.State) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "disable KEY",
		Short: "Disable a key",
		Long: `Disable a key. Within 30 seconds after a node receives the file, puts to streams that use the key and reads of
records encrypted with it fail with KMSDisabledException. No data is lost: "runnel keyring enable" restores access.`,
		Example: "  runnel keyring disable --keyring /etc/runnel/keyring.json alias/orders",
		Args:    cli.OneArg(nameKey),
	}
	if to == keyring.Enabled {
		cmd.Use, cmd.Short, cmd.Long = "enable KEY", "Enable a disabled key", ""
		cmd.Example = "  runnel keyring enable --keyring /etc/runnel/keyring.json alias/orders"
	}
	return ringCommand(cmd, &config.Settings{}, func(path string, args []string) error {
		id, err := changeKey(path, args[0], func(k *keyring.Key) { k.State = to })
		if err == nil {
			fmt.Fprintf(std.Out, "key %s is %s\n", id, to)
		}
		return err
	})
}

// RingKeyView is a key as --output json shows it.
type RingKeyView struct {
	ID      string   `json:"id"`
	Aliases []string `json:"aliases"`
	State   string   `json:"state"`
	Secrets int      `json:"secrets"`
	Created string   `json:"created"`
	Rotated string   `json:"rotated"`
}

func newKeyringList(std cli.Stdio) *cobra.Command {
	var output string
	s := &config.Settings{}
	cli.AddOutput(s, &output)
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the keys, without their secrets",
		Example: "  runnel keyring list --keyring /etc/runnel/keyring.json --output json",
		Args:    cobra.NoArgs,
	}
	return ringCommand(cmd, s, func(path string, _ []string) error {
		r, err := keyring.Read(path)
		if err != nil {
			return err
		}
		views := []RingKeyView{}
		for _, k := range r.Keys {
			v := RingKeyView{
				ID: k.ID, State: string(k.State), Secrets: len(k.Versions),
				Created: cli.Moment(k.Versions[0].Created), Rotated: cli.Moment(k.Versions[len(k.Versions)-1].Created),
			}
			for _, a := range k.Aliases {
				v.Aliases = append(v.Aliases, "alias/"+a)
			}
			views = append(views, v)
		}
		if output == "json" {
			return cli.PrintJSON(std.Out, views)
		}
		t := cli.NewTable(std.Out, "KEY", "ALIASES", "STATE", "SECRETS", "CREATED", "ROTATED")
		for _, v := range views {
			t.Row(v.ID, strings.Join(v.Aliases, ","), v.State, v.Secrets, v.Created, v.Rotated)
		}
		return t.Flush()
	})
}
