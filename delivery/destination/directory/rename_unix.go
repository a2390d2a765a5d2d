//go:build unix

package directory

import (
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// rename moves a file between two confined directories, which os.Root cannot do.
func (s *Store) rename(file, name string) error {
	from, err := s.openParent(file)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := s.openParent(name)
	if err != nil {
		return err
	}
	defer to.Close()
	for {
		if err := unix.Renameat(int(from.Fd()), path.Base(file), int(to.Fd()), path.Base(name)); err == nil {
			return nil
		} else if err != unix.EINTR {
			return &os.LinkError{Op: "renameat", Old: file, New: name, Err: err}
		}
	}
}
