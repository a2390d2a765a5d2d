package store

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// writeStep is how much is written between checks of the free space.
const writeStep = 8 << 20

// temp is a file that is being written. Its writer holds a lock on it, by which Sweep tells it from
// one that a crash has left.
type temp struct {
	store *Store
	file  *os.File
	dir   folder
	name  string // "" once it has been renamed or removed

	size, checked int64
}

func (s *Store) newTemp() (*temp, error) {
	dir, err := s.makeFolder(s.top, tempDir)
	if err != nil {
		return nil, err
	}
	for {
		t := &temp{store: s, dir: dir, name: rand.Text()}
		if t.file, err = dir.open(t.name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL); err != nil {
			return nil, errors.Join(err, dir.Close())
		}
		if ok, err := tryLock(t.file); err != nil {
			t.close()
			return nil, err
		} else if ok && dir.holds(t.name, t.file) {
			return t, nil
		}
		t.file.Close() // Sweep took it before the lock
	}
}

// close removes the file unless it has been renamed.
func (t *temp) close() {
	if t.name != "" {
		_ = t.dir.unlink(t.name, 0) // Sweep tries again
	}
	t.file.Close()
	t.dir.Close()
}

func (t *temp) rename(to folder, name string) error {
	err := call("rename", name, func() error { return unix.Renameat(t.dir.fd(), t.name, to.fd(), name) })
	if err == nil {
		t.name = ""
	}
	return err
}

func (t *temp) Write(p []byte) (int, error) {
	n, err := t.file.Write(p)
	if err != nil {
		return n, err
	}
	return n, t.grew(int64(n))
}

// copyFrom appends size bytes of a file. The kernel copies them, or shares their blocks if it can.
func (t *temp) copyFrom(ctx context.Context, from *os.File, size int64) error {
	for size > 0 && ctx.Err() == nil {
		n, err := io.CopyN(t.file, from, min(size, writeStep))
		if err == nil {
			err = t.grew(n)
		}
		if err != nil {
			return err
		}
		size -= n
	}
	return context.Cause(ctx)
}

func (t *temp) grew(n int64) error {
	if t.size += n; t.size-t.checked < writeStep {
		return nil
	}
	startWriteback(t.file, t.checked, t.size-t.checked)
	t.checked = t.size
	return t.store.checkSpace(0)
}

// scratch returns a file without a name.
func (s *Store) scratch() (*os.File, error) {
	t, err := s.newTemp()
	if err != nil {
		return nil, err
	}
	_ = t.dir.unlink(t.name, 0) // otherwise Sweep removes it after it is closed
	t.dir.Close()
	return t.file, nil
}

// writeFile atomically and durably replaces one of the store's own files.
func (s *Store) writeFile(path string, content []byte) error {
	t, err := s.newTemp()
	if err != nil {
		return err
	}
	defer t.close()
	if _, err := t.Write(content); err != nil {
		return err
	}
	if err := s.sync(t.file); err != nil {
		return err
	}
	parent, name := split(path)
	dir, err := s.makeFolder(s.top, parent)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := t.rename(dir, name); err != nil {
		return err
	}
	return s.sync(dir.File)
}

// Available returns how many more bytes the store accepts.
//
// The directory is often on the disk of the node's Raft store, which rejects writes when less than 5%
// or 272 MiB is free. Uploads stop earlier, so that they cannot stop the streams.
func (s *Store) Available() (int64, error) {
	var st unix.Statfs_t
	if err := call("statfs", s.top.Name(), func() error { return s.statfs(s.top.fd(), &st) }); err != nil {
		return 0, err
	}
	free, total := int64(st.Bavail)*blockSize(&st), int64(st.Blocks)*blockSize(&st)
	switch {
	case total == 0: // the file system does not say
		return 1 << 62, nil
	case st.Ffree < min(st.Files/20, 100_000): // small objects use up the inodes first
		return 0, nil
	}
	return max(0, free-max(total/20, 384<<20)-min(total/50, 4<<30)), nil
}

func (s *Store) checkSpace(size int64) error {
	available, err := s.Available()
	if err == nil && available <= max(size, 0) {
		return ErrNoSpace
	}
	return err
}
