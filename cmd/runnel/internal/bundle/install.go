package bundle

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
	"github.com/runnel-io/runnel/internal/config"
)

// Options say where and how a bundle is installed.
type Options struct {
	// Prefix is put before ConfigDir, DataDir and LogDir. It is empty or absolute.
	Prefix string
	// Owner is the node's user and group.
	Owner wholefile.Owner
	// KeepData accepts data of unknown origin. Overwrite accepts the loss of what only the installed files have.
	KeepData, Overwrite bool
	// Bootstrap lets the node form a cluster with all other nodes of its folder.
	Bootstrap bool
}

// record is what the last installation left in cli.NodeInstallFile.
type record struct {
	Identity
	DataDir string            `json:"dataDir"`
	Files   map[string]string `json:"files"` // their digests
	// Started is the startDigest with which the node was last started. It is written after the start,
	// so that an interrupted installation restarts the node when it is repeated.
	Started string `json:"started,omitempty"`
}

// Installation is a bundle that has been checked against this machine's files.
type Installation struct {
	Config *config.Server
	// ConfigChanged reports whether the node's configuration file differs from the bundle's.
	ConfigChanged bool

	opts       Options
	files      map[string][]byte
	last, next record
	foreign    []string // existing files that will be replaced, and that the last bundle of this cluster did not write
	digest     string   // see startDigest
}

var (
	standardPath    = regexp.MustCompile(`([=,] ?["']?)(` + ConfigDir + `|` + DataDir + `|` + LogDir + `)\b`)
	bootstrapExpect = regexp.MustCompile(`(?m)^bootstrap-expect = \d+$`)
)

// Prepare checks that b can be installed without losing anything. It changes no file.
func Prepare(b *Bundle, opts Options) (in *Installation, err error) {
	in = &Installation{opts: opts, files: maps.Clone(b.Files)}
	text := standardPath.ReplaceAll(b.Files[Config], []byte("${1}"+strings.ReplaceAll(opts.Prefix, "$", "$$")+"${2}"))
	if opts.Bootstrap {
		text = bootstrapExpect.ReplaceAll(text, fmt.Appendf(nil, "bootstrap-expect = %d", b.Nodes))
	}
	in.files[Config] = text
	var chosen []*config.Setting
	if in.Config, chosen, err = LoadConfig("the bundle's "+Config, text); err != nil {
		return nil, &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: "Install the release of Runnel that wrote the bundle."}
	}
	if text, err := os.ReadFile(in.Path(cli.NodeInstallFile)); err == nil {
		if err := json.Unmarshal(text, &in.last); err != nil {
			return nil, fmt.Errorf("%s is damaged: %w; delete it, and repeat the command with --keep-data", in.Path(cli.NodeInstallFile), err)
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	in.next = record{b.Identity, in.Config.DataDir, digests(in.files), in.last.Started}
	in.digest = in.startDigest(chosen)
	if err := in.checkData(); err != nil {
		return nil, err
	}
	if err := in.checkOwnDirs(); err != nil {
		return nil, err
	}
	return in, in.checkFiles()
}

// Path returns where a file of the bundle is installed.
func (in *Installation) Path(name string) string {
	return filepath.Join(in.opts.Prefix+ConfigDir, name)
}

// startDigest covers what a running member reads only when it starts. It reloads certificates, the key ring and
// some secrets, and it finds the other members without join and bootstrap-expect.
func (in *Installation) startDigest(chosen []*config.Setting) string {
	parts := []string{in.next.Cluster, in.next.Host, in.next.Files[Environment]}
	for _, s := range chosen {
		if s.Name != "join" && s.Name != "bootstrap-expect" {
			parts = append(parts, s.Name, s.Text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(in.files)) {
		if strings.HasPrefix(name, Carried) && !strings.HasPrefix(name, Carried+"delivery-secrets/") && name != Carried+"iceberg-token" {
			parts = append(parts, name, in.next.Files[name])
		}
	}
	return Digest([]byte(strings.Join(parts, "\n")))
}

// NeedsRestart reports whether a running node has other settings than the bundle.
func (in *Installation) NeedsRestart() bool { return in.last.Started != in.digest }

// Started records that the node runs with the bundle's settings.
func (in *Installation) Started() error {
	in.next.Started = in.digest
	return in.writeRecord()
}

func (in *Installation) writeRecord() error {
	text, err := json.MarshalIndent(in.next, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Replace(in.Path(cli.NodeInstallFile), append(text, '\n'), 0o644, wholefile.Self)
}

// Write installs the files. It returns the directory with copies of the foreign files that it replaced, or "".
func (in *Installation) Write(now time.Time) (copies string, err error) {
	if err := in.makeDirs(); err != nil {
		return "", err
	}
	if len(in.foreign) > 0 {
		if copies, err = in.keepCopies(now); err != nil {
			return "", err
		}
	}
	shared := wholefile.Owner{User: -1, Group: in.opts.Owner.Group}
	for _, name := range slices.Sorted(maps.Keys(in.files)) {
		owner := shared
		if name == Environment {
			owner = wholefile.Self
		}
		if err := makeDir(filepath.Dir(in.Path(name)), 0o750, shared); err != nil {
			return "", err
		}
		if err := wholefile.Replace(in.Path(name), in.files[name], modeOf(name), owner); err != nil {
			return "", err
		}
	}
	for _, name := range in.obsolete() {
		if err := os.Remove(in.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return copies, in.writeRecord()
}

// obsolete returns the files that the last bundle had and this one lacks.
func (in *Installation) obsolete() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(in.last.Files)), func(name string) bool { return in.next.Files[name] != "" })
}

func (in *Installation) makeDirs() error {
	if err := makeDir(in.Path(""), 0o755, wholefile.Self); err != nil {
		return err
	}
	if dir := in.Config.DeliverySecrets; dir != "" { // it may be empty
		if err := makeDir(dir, 0o750, wholefile.Owner{User: -1, Group: in.opts.Owner.Group}); err != nil {
			return err
		}
	}
	for _, dir := range in.ownDirs() {
		if err := makeParents(dir); err != nil {
			return err
		}
		if err := makeDir(dir, 0o750, in.opts.Owner); err != nil {
			return err
		}
	}
	// The data directory may be the root of a new file system.
	if has, err := hasData(in.Config.DataDir); err != nil || has || in.opts.Owner == wholefile.Self || isLink(in.Config.DataDir) {
		return err
	}
	return setOwner(in.Config.DataDir, 0o750, in.opts.Owner)
}

// ownDirs returns the directories that only this node writes to.
func (in *Installation) ownDirs() []string {
	if in.Config.AuditLog == "" || strings.HasPrefix(in.Config.AuditLog, "/dev/") {
		return []string{in.Config.DataDir}
	}
	return []string{in.Config.DataDir, filepath.Dir(in.Config.AuditLog)}
}

// sharedDirs returns the directories that all nodes write to.
func (in *Installation) sharedDirs() []string {
	return slices.DeleteFunc([]string{Directory(in.Config.DeliveryTo), Directory(in.Config.Tier.To)}, func(dir string) bool { return dir == "" })
}

func makeParents(dir string) error { return makeDir(filepath.Dir(dir), 0o755, wholefile.Self) }

// makeDir creates dir and its missing parents, whatever the umask. It leaves existing directories alone.
func makeDir(dir string, mode fs.FileMode, owner wholefile.Owner) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(dir), mode, owner); err != nil {
		return err
	}
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	return errors.Join(setOwner(dir, mode, owner), wholefile.SyncDir(filepath.Dir(dir)))
}

func (in *Installation) keepCopies(now time.Time) (string, error) {
	dir, err := os.MkdirTemp(in.Path(""), "replaced-"+now.UTC().Format("20060102-"))
	for _, name := range in.foreign {
		var data []byte
		if err == nil {
			data, err = os.ReadFile(in.Path(name))
		}
		if err == nil {
			err = makeDir(filepath.Dir(filepath.Join(dir, name)), 0o700, wholefile.Self)
		}
		if err == nil {
			err = wholefile.Replace(filepath.Join(dir, name), data, 0o600, wholefile.Self)
		}
	}
	return dir, err
}

// existing returns the contents of an installed file, or nil if there is none.
func (in *Installation) existing(name string) ([]byte, error) {
	data, err := os.ReadFile(in.Path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if name == Config {
		in.ConfigChanged = !bytes.Equal(data, in.files[Config])
	}
	return data, err
}
