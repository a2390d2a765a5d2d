package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/dirindex"
)

// folder is an open directory. Like os.Root it resolves one path segment at a time. Unlike os.Root it
// follows no link at all, and a file can be renamed from one folder into another. The segments that it
// is given must not be "..", which CheckKey ensures.
type folder struct{ *os.File }

func (d folder) fd() int { return int(d.Fd()) }

// call makes a system call, and repeats it if a signal interrupts it, as happens on network file systems.
func call(op, name string, f func() error) error {
	for {
		if err := f(); err == nil {
			return nil
		} else if err != unix.EINTR {
			return &fs.PathError{Op: op, Path: name, Err: err}
		}
	}
}

// absent reports whether err means that a path leads nowhere, or through something that is not a directory.
func absent(err error) bool {
	return errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
}

func ifAbsent(err, instead error) error {
	if absent(err) {
		return instead
	}
	return err
}

func isDir(st *unix.Stat_t) bool     { return st.Mode&unix.S_IFMT == unix.S_IFDIR }
func isRegular(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFREG }

func fstat(f *os.File) (*unix.Stat_t, error) {
	var st unix.Stat_t
	return &st, call("stat", f.Name(), func() error { return unix.Fstat(int(f.Fd()), &st) })
}

func (d folder) stat(name string) (*unix.Stat_t, error) {
	var st unix.Stat_t
	return &st, call("stat", name, func() error { return unix.Fstatat(d.fd(), name, &st, unix.AT_SYMLINK_NOFOLLOW) })
}

// holds reports whether name still refers to the open file f.
func (d folder) holds(name string, f *os.File) bool {
	named, err1 := d.stat(name)
	open, err2 := fstat(f)
	return err1 == nil && err2 == nil && named.Ino == open.Ino
}

func (d folder) open(name string, flags int) (*os.File, error) {
	var fd int
	err := call("open", name, func() (err error) {
		fd, err = unix.Openat(d.fd(), name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o644)
		return err
	})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), d.Name()+"/"+name), nil
}

func (d folder) child(name string) (folder, error) {
	f, err := d.open(name, unix.O_RDONLY|unix.O_DIRECTORY)
	return folder{f}, err
}

func (d folder) unlink(name string, flags int) error {
	return call("remove", name, func() error { return unix.Unlinkat(d.fd(), name, flags) })
}

// walk opens the folder at a path below d. The path may be empty, and may end with a slash.
func (d folder) walk(path string) (folder, error) { return d.walkWith(path, folder.child) }

func (d folder) walkWith(path string, step func(folder, string) (folder, error)) (folder, error) {
	if path == "" {
		return d.child(".")
	}
	at := d
	for name := range strings.SplitSeq(strings.TrimSuffix(path, "/"), "/") {
		next, err := step(at, name)
		if at != d {
			at.Close()
		}
		if err != nil {
			return folder{}, err
		}
		at = next
	}
	return at, nil
}

// makeFolder is walk, but creates the missing folders, and makes all folders on the path durable.
func (s *Store) makeFolder(d folder, path string) (folder, error) {
	return d.walkWith(path, func(parent folder, name string) (folder, error) {
		dir, err := parent.child(name)
		if errors.Is(err, unix.ENOENT) {
			err = call("mkdir", name, func() error { return unix.Mkdirat(parent.fd(), name, 0o755) })
			if err != nil && !errors.Is(err, unix.EEXIST) {
				return folder{}, err
			}
			dir, err = parent.child(name)
		} else {
			err = ifAbsent(err, clashWithFile(name))
		}
		if err != nil {
			return folder{}, err
		}
		if err := s.syncEntry(parent, name, dir); err != nil {
			return folder{}, errors.Join(err, dir.Close())
		}
		return dir, nil
	})
}

// makeFolder is Store.makeFolder in the bucket, whose own directory delivery may have just created.
func (b *Bucket) makeFolder(path string) (folder, error) {
	if err := b.store.syncEntry(b.store.top, b.name, b.dir); err != nil {
		return folder{}, err
	}
	return b.store.makeFolder(b.dir, path)
}

func clashWithFile(name string) error {
	return fmt.Errorf("%w: %q is a file or link; delete it or choose another key", ErrClash, name)
}

// split divides a key or folder path into its parent, which is empty or ends with a slash, and its last segment.
func split(path string) (parent, name string) {
	path = strings.TrimSuffix(path, "/")
	i := strings.LastIndexByte(path, '/') + 1
	return path[:i], path[i:]
}

// syncPath syncs the folder at path or, if that has been removed, its nearest remaining ancestor.
func (s *Store) syncPath(d folder, path string) error {
	for {
		dir, err := d.walk(path)
		if err == nil {
			return errors.Join(s.sync(dir.File), dir.Close())
		}
		if !absent(err) || path == "" {
			return ifAbsent(err, nil)
		}
		path, _ = split(path)
	}
}

// each calls f with the names in one of the store's own directories, which need not exist.
func (s *Store) each(path string, f func(name string) error) error {
	dir, err := s.root.Open(path)
	if err != nil {
		return ifAbsent(err, nil)
	}
	defer dir.Close()
	for name, err := range dirindex.Scan(dir) {
		if err == nil {
			err = f(strings.TrimSuffix(name, "/"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
