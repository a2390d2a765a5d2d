package installed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	lockName    = "lock"
	asideSuffix = ".old"
)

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
	u := &Update{lock, dir}
	if err := u.restore(); err != nil {
		return nil, errors.Join(err, u.Close())
	}
	return u, nil
}

// Close releases the lock.
func (u *Update) Close() error { return u.Lock.Close() }

// Current returns the directory of the current version, or "".
func (u *Update) Current() string { return current(u.dir) }

// Install calls build to fill the empty directory of a version, and then makes that version current in
// one step. Until then nodes see the previous version. That one stays until the next installation, because
// running jobs may use it, unless it has the same name.
func (u *Update) Install(version string, build func(dir string) error) error {
	dir := filepath.Join(u.dir, version)
	previous, _ := os.Readlink(filepath.Join(u.dir, currentLink)) // "" if there is none
	var err error
	switch {
	case previous != version:
	case u.Current() == "":
		err = os.Remove(filepath.Join(u.dir, currentLink))
	default:
		// A program may record its path, so it must be built there, and the previous one moves aside.
		if err = errors.Join(os.RemoveAll(dir+asideSuffix), os.Rename(dir, dir+asideSuffix)); err == nil {
			err = u.link(version + asideSuffix)
		}
	}
	if err != nil {
		return errors.Join(err, u.restore())
	}
	if err = errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err == nil {
		err = build(dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir), u.restore())
	}
	syscall.Sync() // the link must not survive a power failure without the files
	if err := u.link(version); err != nil {
		return err
	}
	return u.removeExcept(lockName, currentLink, version, previous)
}

// restore moves the current version back to its own path, if a rebuild that failed or was killed has left it aside.
func (u *Update) restore() error {
	target, _ := os.Readlink(filepath.Join(u.dir, currentLink))
	version := strings.TrimSuffix(target, asideSuffix)
	dir := filepath.Join(u.dir, version)
	if _, err := os.Stat(dir + asideSuffix); version == "" || err != nil || u.Current() == dir {
		return nil //nolint:nilerr // nothing is aside
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := u.link(version); err != nil {
		return err
	}
	return os.Rename(dir+asideSuffix, dir)
}

// link makes a directory the current one.
func (u *Update) link(name string) error {
	next := filepath.Join(u.dir, currentLink+".new")
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(name, next); err != nil {
		return err
	}
	return os.Rename(next, filepath.Join(u.dir, currentLink))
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
