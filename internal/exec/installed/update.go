package installed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

const lockName = "lock"

// An Update has the exclusive right to change one program.
type Update struct {
	// Lock must be inherited by the processes that build a version. If the installer is killed, they
	// then keep the next one out until they have stopped writing.
	Lock *os.File
	dir  string
}

// Begin locks a program in root. The caller must call Close.
func Begin(root, name string) (*Update, error) {
	if !filepath.IsAbs(root) {
		return nil, errors.New("cannot find the directory for programs; set HOME or XDG_DATA_HOME to an absolute path")
	}
	dir := filepath.Join(root, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("another installation is writing to %s; try again when it has ended", dir)
		}
		return nil, fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	return &Update{lock, dir}, nil
}

// Close releases the lock.
func (u *Update) Close() error { return u.Lock.Close() }

// Current returns the directory of the current version, or "".
func (u *Update) Current() string { return current(u.dir) }

// Install calls build to fill the empty directory of a version, and then makes that version current in
// one step. Until then nodes see the previous version, unless it has the same name. The previous version
// stays until the next installation, because running jobs may use it.
func (u *Update) Install(version string, build func(dir string) error) error {
	dir, link := filepath.Join(u.dir, version), filepath.Join(u.dir, currentLink)
	previous, _ := os.Readlink(link) // "" if there is none
	if previous == version {
		if err := os.Remove(link); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	if err := build(dir); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	syscall.Sync() // the link must not survive a power failure without the files
	next := link + ".new"
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(version, next); err != nil {
		return err
	}
	if err := os.Rename(next, link); err != nil {
		return err
	}
	return u.removeExcept(lockName, currentLink, version, previous)
}

// removeExcept removes old versions, and what killed installations have left.
func (u *Update) removeExcept(kept ...string) error {
	entries, err := os.ReadDir(u.dir)
	for _, entry := range entries {
		if !slices.Contains(kept, entry.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(u.dir, entry.Name())))
		}
	}
	return err
}
