package clusterdir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/cert"
)

// generate writes the sources and all that follows from them, for a folder whose final name is dir.
// It writes nothing until everything has been checked and built.
func (f *folder) generate(ctx context.Context, dir string, now time.Time) (*Result, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	common, ca, err := f.commonFiles()
	if err != nil {
		return nil, err
	}
	if err := f.checkCarried(); err != nil {
		return nil, err
	}
	r := &Result{Config: filepath.Join(abs, bundle.Config), Expires: now.Add(certificateLife), KeyringChanged: f.keyringChanged(), Notes: f.unusedNotes()}
	if ca.Before(r.Expires) {
		r.Expires, r.Notes = ca, append(r.Notes, "the CAs expire within a year and cannot be renewed; plan the move to a new folder")
	}
	files := maps.Clone(f.carried)
	files[bundle.Environment], files["ca.crt"] = f.environment, common["ca.crt"]
	var cfg *config.Server
	for _, host := range f.Hosts {
		name := path.Join(bundlesDir, label(host)+".tar")
		if files[name], cfg, err = f.nodeBundle(ctx, host, common, now); err != nil {
			return nil, err
		}
		r.Bundles = append(r.Bundles, NodeBundle{host, filepath.Join(dir, name)})
	}
	if err := f.issue(files, "operator", cert.Spec{Kind: cert.Operator, Name: "operator"}, now); err != nil {
		return nil, err
	}
	operator, err := f.operatorConfig(abs, cfg.Region)
	if err != nil {
		return nil, cli.Usage("--cluster-dir: %w", err)
	}
	editable := map[string][]byte{bundle.Config: operator, "haproxy.cfg": f.haproxyConfig(), "prometheus.yml": f.prometheusConfig(), "alerts.yml": alerts}
	if err := f.addEditable(files, editable, r); err != nil {
		return nil, err
	}
	if err := f.keepReplaced(r, now); err != nil {
		return nil, err
	}
	return r, f.save(files)
}

// keyringChanged reports whether the last bundles have another key ring.
func (f *folder) keyringChanged() bool {
	file, err := os.Open(filepath.Join(f.dir, bundlesDir, label(f.Hosts[0])+".tar"))
	if err != nil {
		return false
	}
	defer file.Close()
	last, err := bundle.Decode(file)
	return err == nil && !bytes.Equal(last.Files[bundle.Keyring], f.keyring)
}

// commonFiles returns what all bundles contain, and when the CAs expire.
func (f *folder) commonFiles() (files map[string][]byte, expires time.Time, err error) {
	files = maps.Clone(f.carried)
	files[bundle.Keyring] = f.keyring
	if files[bundle.Environment], err = systemdEnvironment(f.environment); err != nil {
		return nil, expires, cli.Usage("--environment: %w", err)
	}
	for _, name := range []string{"ca.crt", "node-ca.crt"} {
		file := filepath.Join(f.dir, authoritiesDir, name)
		ca, err := cert.Read(file)
		if err == nil {
			files[name], err = os.ReadFile(file)
		}
		if err != nil {
			return nil, expires, fmt.Errorf("load the CA: %w", err)
		}
		expires = ca.NotAfter
	}
	return files, expires, nil
}

func (f *folder) nodeBundle(ctx context.Context, host string, common map[string][]byte, now time.Time) ([]byte, *config.Server, error) {
	text, err := f.nodeConfig(host)
	if err != nil {
		return nil, nil, cli.Usage("--set %w", err)
	}
	cfg, err := checkConfig(ctx, text)
	if err != nil {
		return nil, nil, cli.Usage("%w", err)
	}
	if len(f.Hosts) < cfg.Replication && !f.Formed {
		return nil, nil, cli.Usage("%d copies of each record need at least %[1]d nodes, not %d; name more hosts, or use --set replication=1", cfg.Replication, len(f.Hosts))
	}
	for _, p := range cfg.Paths {
		if name := strings.TrimPrefix(p.Name, bundle.ConfigDir+"/"); slices.Contains(carried, p.Setting) && !p.Dir {
			if _, ok := common[name]; !ok {
				return nil, nil, cli.Usage("%s is missing; give it again with --set %s", filepath.Join(f.dir, name), p.Setting)
			}
		}
	}
	b := bundle.Bundle{
		Identity: bundle.Identity{Cluster: bundle.Digest(common["node-ca.crt"])[:16], Host: host, Written: now.UTC()},
		Nodes:    len(f.Hosts), Files: maps.Clone(common),
	}
	b.Files[bundle.Config] = text
	for name, spec := range map[string]cert.Spec{
		"node":     {Kind: cert.Node, Name: label(host)},
		"server":   {Kind: cert.Server, Name: label(host), Hosts: f.serverHosts(host, cfg.Account)},
		"operator": {Kind: cert.Operator, Name: label(host)},
	} {
		if err := f.issue(b.Files, name, spec, now); err != nil {
			return nil, nil, err
		}
	}
	data, err := b.Encode()
	return data, cfg, err
}

// issue adds a new certificate and its key to files, as name.crt and name.key.
func (f *folder) issue(files map[string][]byte, name string, spec cert.Spec, now time.Time) error {
	scratch, err := os.MkdirTemp(f.dir, ".new-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	spec.Life = certificateLife
	made, err := cert.Make(filepath.Join(f.dir, authoritiesDir), scratch, spec, now)
	if err == nil {
		files[name+".crt"], err = os.ReadFile(made.Cert)
	}
	if err == nil {
		files[name+".key"], err = os.ReadFile(made.Key)
	}
	return err
}

// addEditable adds generated files without replacing one that the operator has edited.
func (f *folder) addEditable(files, editable map[string][]byte, r *Result) error {
	last := f.Generated
	f.Generated = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(editable)) {
		data, digest := editable[name], bundle.Digest(editable[name])
		f.Generated[name] = digest
		r.AddressesChanged = r.AddressesChanged || digest != last[name] && (name == "haproxy.cfg" || name == "prometheus.yml")
		there, err := os.ReadFile(filepath.Join(f.dir, name))
		switch found := bundle.Digest(there); {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case err != nil || found == last[name] || found == digest:
			files[name] = data
		case digest != last[name]:
			files[name+".new"] = data
			r.Notes = append(r.Notes, fmt.Sprintf("you have edited %s, so it was kept; copy the changes from %[1]s.new", filepath.Join(f.dir, name)))
		}
	}
	return nil
}

// save writes the files, then the plan, and then deletes the files that the plan no longer has.
func (f *folder) save(files map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := f.write(name, files[name]); err != nil {
			return err
		}
	}
	var text strings.Builder
	if err := cli.PrintJSON(&text, f.plan); err != nil {
		return err
	}
	if err := f.write(planFile, []byte(text.String())); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(f.dir), ".", func(name string, e fs.DirEntry, err error) error {
		ours := strings.HasPrefix(name, bundle.Carried) || path.Dir(name) == bundlesDir && path.Ext(name) == ".tar"
		if _, current := files[name]; err != nil || !ours || current || e.IsDir() || strings.Contains(name, "/.") {
			return err
		}
		return os.Remove(filepath.Join(f.dir, name))
	})
}
