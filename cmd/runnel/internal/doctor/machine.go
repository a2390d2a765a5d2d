package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
)

// Machine is what the configuration is held against.
type Machine struct {
	Now        func() time.Time
	OpenFiles  func() (most uint64, err error)
	Space      func(dir string) (free, total uint64, err error)
	FileSystem func(dir string) (name string, err error) // "" if it is not known
	Sync       func(dir string) (Latency, error)
	DuckDB     func(name string) (duckdbcli.Program, error)
	Landlock   bool
	PortRules  bool         // Landlock can restrict TCP ports
	Views      func() error // why functions cannot have Lambda's paths
}

// Latency is how long it took to store something on the disk.
type Latency struct{ Median, Worst time.Duration }

// ThisMachine is the one that runs this program.
func ThisMachine() Machine {
	return Machine{
		Now: time.Now, OpenFiles: openFiles, Space: space, FileSystem: fileSystem, Sync: syncLatency,
		DuckDB: findDuckDB, Landlock: sandbox.RestrictsFiles(), PortRules: sandbox.RestrictsPorts(), Views: sandbox.CheckViews,
	}
}

func openFiles() (uint64, error) {
	var l unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return 0, fmt.Errorf("limit of open files: %w", err)
	}
	return uint64(l.Cur), nil
}

func space(dir string) (free, total uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, fmt.Errorf("free space of %s: %w", dir, err)
	}
	return uint64(st.Bavail) * uint64(st.Bsize), uint64(st.Blocks) * uint64(st.Bsize), nil
}

const (
	syncs     = 50
	syncBytes = 4096
	syncTime  = 2 * time.Second // a slow disk is known before all are done
)

// syncLatency appends to a file of its own in dir, as a node does to its log, and removes it.
func syncLatency(dir string) (l Latency, err error) {
	f, err := os.CreateTemp(dir, ".runnel-doctor-*")
	if err != nil {
		return l, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	var all []time.Duration
	for begun := time.Now(); len(all) < syncs && (len(all) < 3 || time.Since(begun) < syncTime); {
		at := time.Now()
		if _, err := f.Write(make([]byte, syncBytes)); err != nil {
			return l, err
		}
		if err := f.Sync(); err != nil {
			return l, err
		}
		all = append(all, time.Since(at))
	}
	slices.Sort(all)
	return Latency{all[len(all)/2], all[len(all)-1]}, nil
}

// nearest is dir, or the directory above it in which it is going to be made.
func nearest(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for {
		info, err := os.Stat(dir)
		switch {
		case err == nil && !info.IsDir():
			return "", fmt.Errorf("%s is not a directory", dir)
		case err == nil:
			return dir, nil
		case !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir):
			return "", err
		}
		dir = filepath.Dir(dir)
	}
}
