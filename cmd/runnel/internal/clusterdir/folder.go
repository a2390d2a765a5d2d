// Package clusterdir maintains the operator's folder of a cluster. The folder's sources are the plan, the
// CAs, the key ring, the variables and the files that settings name. Each run derives everything else from
// them, with new certificates, so a run that was interrupted is repaired by the next one.
package clusterdir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/storage"
)

const (
	planFile       = "cluster.json"
	authoritiesDir = "authorities"
	bundlesDir     = "bundles"

	authorityLife   = 3650 * 24 * time.Hour
	certificateLife = 365 * 24 * time.Hour
	maxFileBytes    = 16 << 20
)

// folder holds the sources in memory.
type folder struct {
	plan
	dir         string // where the files are now
	keyring     []byte
	environment []byte            // as the operator wrote it
	carried     map[string][]byte // by their names in a bundle
	loaded      map[string][]byte // carried, before the change
}

// Result describes the files that were written.
type Result struct {
	Bundles          []NodeBundle
	Config           string // the absolute path of the operator's configuration
	Expires          time.Time
	AddressesChanged bool
	KeyringChanged   bool
	Notes            []string
}

// NodeBundle names the bundle of a host.
type NodeBundle struct{ Host, File string }

// IsFolder reports whether dir is the folder of a cluster.
func IsFolder(dir string) bool {
	return exists(filepath.Join(dir, planFile)) && exists(filepath.Join(dir, authoritiesDir))
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// Init creates the folder dir. After an error, dir does not exist.
func Init(ctx context.Context, dir string, c Change, now time.Time) (*Result, error) {
	dir = filepath.Clean(dir)
	if exists(dir) {
		return nil, &cli.Failure{
			Code: cli.ExitInUse, Err: fmt.Errorf("%s exists; nothing was changed", dir),
			Hint: `To change that cluster, run "runnel cluster bundle". For a new one, name another folder with --cluster-dir.`,
		}
	}
	f := &folder{plan: plan{Format: formatVersion, Settings: map[string]string{}}, carried: map[string][]byte{}}
	if len(c.Add) == 1 {
		f.Settings["replication"] = "1"
	}
	if err := f.apply(c); err != nil {
		return nil, err
	}
	if f.keyring == nil {
		ring := &keyring.Ring{}
		if _, err := ring.Create(keyring.DefaultAlias, now); err != nil {
			return nil, err
		}
		f.keyring = ring.Encode()
	}
	var err error
	if f.dir, err = os.MkdirTemp(filepath.Dir(dir), ".runnel-new-"); err != nil {
		return nil, cli.Usage("cannot create %s: %w", dir, errors.Unwrap(err))
	}
	defer func() { _ = os.RemoveAll(f.dir) }() // the rename leaves nothing to remove
	err = errors.Join(
		cert.MakeAuthorities(filepath.Join(f.dir, authoritiesDir), authorityLife, now),
		f.write(bundle.Keyring, f.keyring), f.write(".gitignore", []byte("*\n")),
	)
	if err != nil {
		return nil, err
	}
	r, err := f.generate(ctx, dir, now)
	if err == nil {
		err = errors.Join(wholefile.SyncDir(filepath.Join(f.dir, authoritiesDir)), context.Cause(ctx))
	}
	if err == nil {
		err = os.Rename(f.dir, dir)
	}
	if err != nil {
		return nil, err
	}
	r.Notes = append(r.Notes, f.advice()...)
	return r, wholefile.SyncDir(filepath.Dir(dir))
}

func (p *plan) advice() (notes []string) {
	if p.Settings["replication"] == "1" {
		notes = append(notes, "each record has only one copy, even after nodes are added")
	}
	if p.Balancer == "" && len(p.Hosts) > 1 {
		notes = append(notes, "without --balancer, applications get the first node as their AWS endpoint, and fail while it is down")
	}
	return notes
}

// Update changes the folder dir. A change that is rejected leaves the folder as it was.
func Update(ctx context.Context, dir string, c Change, now time.Time) (*Result, error) {
	if _, err := os.Stat(filepath.Join(dir, planFile)); err != nil {
		return nil, &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("cannot read the cluster's folder: %w", err), Hint: `Name the folder of "runnel cluster init" with --cluster-dir.`}
	}
	lock, err := storage.OSFS().Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, &cli.Failure{Code: cli.ExitLocked, Err: fmt.Errorf("cannot lock %s: %w", dir, err), Hint: "Another command may be changing the folder."}
	}
	defer lock.Close()
	f := &folder{dir: dir, carried: map[string][]byte{}}
	if err := f.load(); errors.Is(err, errPrivate) {
		return nil, cli.Usage("%w", err)
	} else if err != nil {
		return nil, &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("the folder %s is incomplete or damaged: %w", dir, err), Hint: "Restore it from a copy."}
	}
	f.adoptSecrets()
	f.loaded = maps.Clone(f.carried)
	before := maps.Clone(f.Settings)
	if err := f.apply(c); err != nil {
		return nil, err
	}
	f.Formed = f.Formed || len(c.Add)+len(c.Remove) > 0
	r, err := f.generate(ctx, dir, now)
	for _, name := range atBootstrap {
		if err == nil && before[name] != f.Settings[name] {
			r.Notes = append(r.Notes, name+" applies only when a cluster forms, and does not change a running one")
		}
	}
	return r, err
}

func (f *folder) load() error {
	text, err := cli.ReadJSON(filepath.Join(f.dir, planFile), cli.MaxTextFile)
	if err == nil {
		err = json.Unmarshal(text, &f.plan)
	}
	if err != nil {
		return err
	}
	if f.Format != formatVersion || f.Settings == nil {
		return fmt.Errorf("%s does not have format %d; a newer release may have written it", planFile, formatVersion)
	}
	if f.keyring, err = readLocal(filepath.Join(f.dir, bundle.Keyring)); err != nil {
		return err
	}
	if _, err := keyring.Parse(f.keyring); err != nil {
		return fmt.Errorf("%s: %w", bundle.Keyring, err)
	}
	if f.environment, err = readLocal(filepath.Join(f.dir, bundle.Environment)); err != nil {
		return err
	}
	if err := readTree(filepath.Join(f.dir, bundle.Carried), bundle.Carried, f.carried); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// apply changes the sources in memory.
func (f *folder) apply(c Change) (err error) {
	if err := f.changeHosts(c.Add, c.Remove); err != nil {
		return cli.Usage("%w", err)
	}
	for _, text := range c.Unset {
		if err := f.unset(text); err != nil {
			return cli.Usage("--unset: %w", err)
		}
	}
	for _, text := range c.Set {
		if err := f.set(text); err != nil {
			return cli.Usage("--set: %w", err)
		}
	}
	if c.Balancer != nil {
		if f.Balancer, f.Names, err = parseBalancer(*c.Balancer); err != nil {
			return cli.Usage("--balancer: %w", err)
		}
	}
	if c.Environment != "" {
		if f.environment, err = readLocal(c.Environment); err != nil {
			return cli.Usage("--environment: %w", err)
		}
	}
	if err := f.check(); err != nil {
		return cli.Usage("%w", err)
	}
	return nil
}

// write replaces a file of the folder. Only certificates and the files for other programs are readable by all.
func (f *folder) write(name string, data []byte) error {
	mode := fs.FileMode(0o600)
	if filepath.Dir(name) == "." && slices.Contains([]string{".crt", ".cfg", ".yml"}, filepath.Ext(name)) {
		mode = 0o644
	}
	file := filepath.Join(f.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return wholefile.Replace(file, data, mode, wholefile.Self)
}
