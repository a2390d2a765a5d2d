package clusterdir

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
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
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

const secretsSetting = "delivery-secrets"

var errPrivate = errors.New("its keys must not be copied into the bundles; keep the files for the nodes in a directory of their own")

// carry copies the files that a setting names, and returns the setting's value on the nodes.
func (f *folder) carry(setting, value string) (_ string, err error) {
	name := bundle.Carried + setting
	switch setting {
	case "oidc-keys":
		pairs := strings.Split(value, ",")
		for i, pair := range pairs {
			issuer, file, ok := strings.Cut(strings.TrimSpace(pair), "=")
			if !ok {
				return "", errors.New("write https://ISSUER=FILE")
			}
			to := fmt.Sprintf("%s/%d.json", name, i+1)
			if f.carried[to], err = readCarried(file); err != nil {
				return "", err
			}
			pairs[i] = issuer + "=" + installed(to)
		}
		return strings.Join(pairs, ","), nil
	case secretsSetting:
		if value, err = config.ExpandHome(value); err == nil {
			err = readTree(value, name, f.carried)
		}
	case "delivery-ca", "trino-ca":
		if value, err = locateCarried(value); err == nil {
			f.carried[name], err = textfile.ReadPEM(value)
		}
		if err == nil && !x509.NewCertPool().AppendCertsFromPEM(f.carried[name]) {
			err = fmt.Errorf("%s contains no PEM certificate", value)
		}
	default:
		f.carried[name], err = readCarried(value)
	}
	return installed(name), err
}

func installed(name string) string { return path.Join(bundle.ConfigDir, name) }

func readLocal(file string) ([]byte, error) {
	file, err := config.ExpandHome(file)
	if err != nil {
		return nil, err
	}
	return textfile.ReadFile(file, maxFileBytes)
}

// readTree adds the files below dir to files, under the name as. It skips hidden files.
func readTree(dir, as string, files map[string][]byte) error {
	if exists(filepath.Join(dir, planFile)) {
		return fmt.Errorf("%s contains %s, as a cluster's folder does, and %w", dir, planFile, errPrivate)
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		from, to := filepath.Join(dir, e.Name()), path.Join(as, e.Name())
		switch {
		case err != nil || strings.HasPrefix(e.Name(), "."):
		case e.IsDir():
			err = readTree(from, to, files)
		default:
			files[to], err = readCarried(from)
		}
	}
	return err
}

// readCarried reads a file that every node will get.
func readCarried(file string) ([]byte, error) {
	file, err := locateCarried(file)
	if err != nil {
		return nil, err
	}
	return textfile.ReadFile(file, maxFileBytes)
}

// locateCarried expands a file's name. It rejects the files of any cluster's folder that are not meant for all nodes.
func locateCarried(file string) (string, error) {
	file, err := config.ExpandHome(file)
	if err != nil {
		return "", err
	}
	target, err := filepath.EvalSymlinks(file)
	if err != nil {
		return file, nil //nolint:nilerr // a pipe has no path, and reading reports a missing file
	}
	if !filepath.IsAbs(target) {
		here, err := os.Getwd()
		if err == nil {
			here, err = filepath.EvalSymlinks(here)
		}
		if err != nil {
			return "", err
		}
		target = filepath.Join(here, target)
	}
	for dir := target; dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
		if name, _ := filepath.Rel(dir, target); IsFolder(dir) && !strings.HasPrefix(name, bundle.Carried) && filepath.Ext(name) != ".crt" {
			return "", fmt.Errorf("%s belongs to the cluster's folder %s, and %w", file, dir, errPrivate)
		}
	}
	return file, nil
}

// checkCarried rejects copies and hard links of the CAs' keys, which their paths do not reveal.
func (f *folder) checkCarried() error {
	for _, key := range []string{"ca.key", "node-ca.key"} {
		secret, err := os.ReadFile(filepath.Join(f.dir, authoritiesDir, key))
		if err != nil {
			return fmt.Errorf("load the CA: %w", err)
		}
		for name, data := range f.carried {
			if len(secret) > 0 && bytes.Contains(data, secret) {
				return cli.Usage("%s contains %s of the cluster's folder, and %w", name, key, errPrivate)
			}
		}
	}
	return nil
}

// adoptSecrets gives effect to delivery secrets that the operator has created in the folder.
func (f *folder) adoptSecrets() {
	for name := range f.carried {
		if strings.HasPrefix(name, bundle.Carried+secretsSetting+"/") {
			f.Settings[secretsSetting] = installed(bundle.Carried + secretsSetting)
		}
	}
}

// unusedNotes points out the files that have no effect on the nodes.
func (f *folder) unusedNotes() (notes []string) {
	for _, name := range slices.Sorted(maps.Keys(f.carried)) {
		if setting, _, _ := strings.Cut(strings.TrimPrefix(name, bundle.Carried), "/"); f.Settings[setting] == "" {
			notes = append(notes, fmt.Sprintf("no setting uses %s; name it with --set, or delete it", filepath.Join(f.dir, name)))
		}
	}
	return notes
}

// keepReplaced copies the files that this change deletes or overwrites, because the folder may have the only copy.
func (f *folder) keepReplaced(r *Result, now time.Time) (err error) {
	var dir string
	for name, old := range f.loaded {
		if data, ok := f.carried[name]; ok && bytes.Equal(data, old) {
			continue
		}
		if dir == "" {
			if dir, err = os.MkdirTemp(f.dir, "replaced-"+now.UTC().Format("20060102-")); err != nil {
				return err
			}
			r.Notes = append(r.Notes, "the replaced files are in "+dir+"; delete it when you no longer need them")
		}
		if err := f.write(filepath.Join(filepath.Base(dir), name), old); err != nil {
			return err
		}
	}
	return nil
}
