package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

func newKeyring(std stdio) *cobra.Command {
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
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(sources(cmd), config.Known()...); err != nil {
			return err
		}
		return ringFailure(path, run(path, args))
	}
	return cmd
}

func ringFailure(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &failure{exitNotFound, fmt.Errorf("key ring %s not found", home(path)), `Create it with "runnel keyring create", or specify another file with --keyring.`}
	case errors.Is(err, keyring.ErrExists):
		return &failure{exitInUse, err, "Choose another name with --alias."}
	case errors.Is(err, keyring.ErrName):
		return &failure{code: exitUsage, err: err}
	case errors.Is(err, keyring.ErrDamaged):
		return &failure{exitCorrupt, err, "Restore the file from a copy."}
	case errors.Is(err, keyring.ErrBusy):
		return &failure{code: exitLocked, err: err}
	}
	return err
}

func newKeyringCreate(std stdio) *cobra.Command {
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
			return usage("the directory of %s does not exist", home(path))
		}
		if err == nil {
			fmt.Fprintf(std.out, "created key %s, alias/%s, in %s\n", made.ID, made.Aliases[0], home(path))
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
			return &failure{exitNotFound, err, `Run "runnel keyring list" to list the keys.`}
		}
		if err == nil {
			id = k.ID
			change(k)
		}
		return err
	})
}

const nameKey = "specify one key by its ID or as alias/NAME"

func newKeyringRotate(std stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate KEY",
		Short: "Add a new secret to a key",
		Long: `Add a new secret to a key. New data keys are encrypted with it. Older secrets stay in the key ring, so existing data
remains readable. Copy the file to every node before the next StartStreamEncryption request.`,
		Example: "  runnel keyring rotate --keyring /etc/runnel/keyring.json alias/orders",
		Args:    oneArg(nameKey),
	}
	return ringCommand(cmd, &config.Settings{}, func(path string, args []string) error {
		secrets := 0
		id, err := changeKey(path, args[0], func(k *keyring.Key) {
			k.Rotate(time.Now())
			secrets = len(k.Versions)
		})
		if err == nil {
			fmt.Fprintf(std.out, "rotated key %s; it now has %s\n", id, plural(secrets, "secret"))
		}
		return err
	})
}

func newKeyringState(std stdio, to keyring.State) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "disable KEY",
		Short: "Disable a key",
		Long: `Disable a key. Within 30 seconds after a node receives the file, puts to streams that use the key and reads of
records encrypted with it fail with KMSDisabledException. No data is lost: "runnel keyring enable" restores access.`,
		Example: "  runnel keyring disable --keyring /etc/runnel/keyring.json alias/orders",
		Args:    oneArg(nameKey),
	}
	if to == keyring.Enabled {
		cmd.Use, cmd.Short, cmd.Long = "enable KEY", "Enable a disabled key", ""
		cmd.Example = "  runnel keyring enable --keyring /etc/runnel/keyring.json alias/orders"
	}
	return ringCommand(cmd, &config.Settings{}, func(path string, args []string) error {
		id, err := changeKey(path, args[0], func(k *keyring.Key) { k.State = to })
		if err == nil {
			fmt.Fprintf(std.out, "key %s is %s\n", id, to)
		}
		return err
	})
}

// ringKeyView is a key as --output json shows it.
type ringKeyView struct {
	ID      string   `json:"id"`
	Aliases []string `json:"aliases"`
	State   string   `json:"state"`
	Secrets int      `json:"secrets"`
	Created string   `json:"created"`
	Rotated string   `json:"rotated"`
}

func newKeyringList(std stdio) *cobra.Command {
	var output string
	s := &config.Settings{}
	s.Add(config.Setting{Name: "output", Usage: "output `FORMAT`: table or json", Default: "table", Parse: config.OneOf(&output, "table", "json")})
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
		views := []ringKeyView{}
		for _, k := range r.Keys {
			v := ringKeyView{
				ID: k.ID, State: string(k.State), Secrets: len(k.Versions),
				Created: moment(k.Versions[0].Created), Rotated: moment(k.Versions[len(k.Versions)-1].Created),
			}
			for _, a := range k.Aliases {
				v.Aliases = append(v.Aliases, "alias/"+a)
			}
			views = append(views, v)
		}
		if output == "json" {
			return printJSON(std.out, views)
		}
		t := newTable(std.out, "KEY", "ALIASES", "STATE", "SECRETS", "CREATED", "ROTATED")
		for _, v := range views {
			t.row(v.ID, strings.Join(v.Aliases, ","), v.State, v.Secrets, v.Created, v.Rotated)
		}
		return t.flush()
	})
}

// openKeyring opens the key ring of a server, if it has one.
func openKeyring(cfg *config.Node, log *slog.Logger) (keyring.KMS, error) {
	if cfg.Keyring == "" {
		return nil, nil //nolint:nilnil // no key ring is no fault
	}
	f, err := keyring.Open(cfg.Keyring, log)
	if err != nil {
		return nil, ringFailure(cfg.Keyring, err)
	}
	return f, nil
}

// devKeyring opens the key ring of "runnel dev", which makes one.
func devKeyring(cfg *config.Node, log *slog.Logger) (keyring.KMS, error) {
	if cfg.Keyring != "" {
		return openKeyring(cfg, log)
	}
	if err := makeDataDir(cfg); err != nil {
		return nil, err
	}
	path := config.DefaultKeyring(cfg.DataDir)
	f, err := keyring.OpenDefault(path, time.Now(), log)
	if err != nil {
		return nil, ringFailure(path, err)
	}
	return f, nil
}
