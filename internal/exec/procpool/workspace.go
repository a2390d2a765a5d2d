package procpool

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/runnel-io/runnel/internal/exec/runtimes"
)

// packageScope ends Node.js's search for the package.json of a handler. Otherwise a project that
// contains the data directory would decide whether the handler is an ES module.
const packageScope = "package.json"

// workspace is the directory with bootstraps, unpacked code and scratch directories.
type workspace struct {
	dir string

	mu      sync.Mutex
	written map[string]bool // nil until the directory is created
}

func (w *workspace) scriptDir() string { return filepath.Join(w.dir, "runtime") }

// prepare writes the scripts that are missing. Its first call deletes what a crashed node left behind.
func (w *workspace) prepare(scripts []runtimes.Script) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.written == nil {
		_ = removeTree(w.dir) // leftovers only take space
		if err := os.MkdirAll(w.scriptDir(), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(w.dir, packageScope), []byte("{}"), 0o600); err != nil {
			return err
		}
		w.written = make(map[string]bool)
	}
	for _, script := range scripts {
		if script.Name != "" && !w.written[script.Name] {
			if err := os.WriteFile(filepath.Join(w.scriptDir(), script.Name), []byte(script.Text), 0o600); err != nil {
				return err
			}
			w.written[script.Name] = true
		}
	}
	return nil
}

// RemoveLeftovers deletes the files of a node that has crashed, which may be gigabytes after a job.
func (pool *Pool) RemoveLeftovers() {
	if _, err := os.Lstat(pool.cfg.Dir); err == nil {
		_ = pool.workspace.prepare(nil) // the next process reports an error
	}
}

func (w *workspace) remove() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.written == nil {
		return nil
	}
	return removeTree(w.dir)
}

// removeTree also removes directories that were created without permissions for their owner.
func removeTree(dir string) error {
	if os.RemoveAll(dir) == nil {
		return nil
	}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	return os.RemoveAll(dir)
}

// treeBytes returns the disk space of a directory that is in use, or any larger number once it exceeds
// limit. Each entry counts as at least one block, which also limits their number.
func treeBytes(path string, limit int64) (used int64, err error) {
	// The function may replace the directory with a link or a FIFO at any time.
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return 0, unlessGone(err)
	}
	defer dir.Close()
	for used <= limit {
		entries, err := dir.Readdir(256)
		if err != nil {
			return used, unlessGone(err)
		}
		for _, entry := range entries {
			used += max(4096, entry.Sys().(*syscall.Stat_t).Blocks*512)
			if entry.IsDir() {
				below, err := treeBytes(filepath.Join(path, entry.Name()), limit-used)
				if err != nil {
					return used, err
				}
				used += below
			}
		}
	}
	return used, nil
}

// unlessGone drops the errors that mean that nothing is left to list.
func unlessGone(err error) error {
	if err == io.EOF || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP) {
		return nil
	}
	return err
}
