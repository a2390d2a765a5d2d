// Package bundle reads, writes and installs a node's bundle: a tar file with the node's configuration,
// certificates and secrets. docs/internals/formats/bundle.md describes the format.
package bundle

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

// The directories of an installed node.
const (
	ConfigDir = cli.NodeConfigDir
	DataDir   = "/var/lib/runnel"
	LogDir    = "/var/log/runnel"
)

// The files of a bundle, which are installed under the same names in ConfigDir.
const (
	Config      = cli.NodeConfigFile
	Keyring     = "keyring.json"
	Environment = "environment"
	// Carried begins the names of the files that settings name.
	Carried = "files/"

	manifestFile = "bundle.json"
)

var required = []string{
	Config, Keyring, Environment, "ca.crt", "node-ca.crt", "node.crt", "node.key", "server.crt", "server.key", "operator.crt", "operator.key",
}

const (
	formatVersion = 1
	// MaxBytes limits the size of a bundle.
	MaxBytes = 64 << 20
)

// Identity says which node a bundle is for.
type Identity struct {
	Cluster string    `json:"cluster"` // identifies the folder that the bundle came from
	Host    string    `json:"host"`
	Written time.Time `json:"written"`
}

// Bundle is the contents of a bundle file.
type Bundle struct {
	Identity
	Nodes int // in the folder
	Files map[string][]byte
}

type manifest struct {
	Format int `json:"format"`
	Identity
	Nodes int               `json:"nodes"`
	Files map[string]string `json:"files"` // their digests
}

// Digest returns the SHA-256 of data in hex.
func Digest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func digests(files map[string][]byte) map[string]string {
	all := map[string]string{}
	for name, data := range files {
		all[name] = Digest(data)
	}
	return all
}

// modeOf returns the mode of an installed file. The file belongs to root and to the node's group.
func modeOf(name string) fs.FileMode {
	switch {
	case name == Environment: // systemd reads it
		return 0o600
	case strings.HasSuffix(name, ".crt") && !strings.HasPrefix(name, Carried):
		return 0o644
	}
	return 0o640
}

// Encode returns the bundle as a tar file.
func (b *Bundle) Encode() ([]byte, error) {
	head, err := json.MarshalIndent(manifest{formatVersion, b.Identity, b.Nodes, digests(b.Files)}, "", "  ")
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	add := func(name string, data []byte) {
		if err == nil {
			err = w.WriteHeader(&tar.Header{Name: name, Mode: int64(modeOf(name)), Size: int64(len(data)), ModTime: b.Written})
		}
		if err == nil {
			_, err = w.Write(data)
		}
	}
	add(manifestFile, head)
	for _, name := range slices.Sorted(maps.Keys(b.Files)) {
		add(name, b.Files[name])
	}
	if err = errors.Join(err, w.Close()); err == nil && out.Len() > MaxBytes {
		err = fmt.Errorf("the bundle of %s would exceed %d MiB; name smaller files in its settings", b.Host, MaxBytes>>20)
	}
	return out.Bytes(), err
}

// Decode reads a bundle and verifies that it is complete.
func Decode(r io.Reader) (*Bundle, error) {
	files, left := map[string][]byte{}, int64(MaxBytes)
	for archive := tar.NewReader(io.LimitReader(r, MaxBytes)); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		known := h.Name == manifestFile || slices.Contains(required, h.Name) || strings.HasPrefix(h.Name, Carried) && fs.ValidPath(h.Name)
		if left -= h.Size; !known || h.Typeflag != tar.TypeReg || left < 0 {
			return nil, fmt.Errorf("unexpected entry %.100q", h.Name)
		}
		if files[h.Name], err = io.ReadAll(archive); err != nil {
			return nil, err
		}
	}
	var m manifest
	if err := json.Unmarshal(files[manifestFile], &m); err != nil {
		return nil, fmt.Errorf("%s is missing or invalid", manifestFile)
	}
	if m.Format != formatVersion {
		return nil, fmt.Errorf("it has format %d, but this release reads only format %d", m.Format, formatVersion)
	}
	delete(files, manifestFile)
	missing := slices.ContainsFunc(required, func(name string) bool { return m.Files[name] == "" })
	if missing || m.Cluster == "" || m.Host == "" || !maps.Equal(m.Files, digests(files)) {
		return nil, errors.New("a file in it is missing or was changed")
	}
	return &Bundle{m.Identity, m.Nodes, files}, nil
}

// LoadConfig checks the text of a node's configuration as "runnel server" does. It also returns the settings
// that differ from their defaults.
func LoadConfig(name string, text []byte, known ...string) (*config.Server, []*config.Setting, error) {
	cfg := &config.Server{}
	s := cfg.Settings()
	err := s.Load(config.Sources{File: name, ReadFile: func(string) ([]byte, error) { return text, nil }, Known: append(known, "balancer")}, config.Known()...)
	return cfg, s.Chosen(), err
}

// Directory returns the directory that a value of delivery-to or tier-to names, or "" if it names none.
func Directory(place string) string {
	if dir := strings.TrimPrefix(place, "file://"); !strings.Contains(dir, "://") {
		return dir
	}
	return ""
}
