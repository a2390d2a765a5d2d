// Package wholefile writes small files so that readers, also after a crash, see all of the new contents or none.
package wholefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Owner is a user ID and a group ID. -1 keeps the process's own.
type Owner struct{ User, Group int }

// Self is the user who runs the process.
var Self = Owner{-1, -1}

// Create writes a new file. The error matches fs.ErrExist if the file exists.
func Create(name string, data []byte, mode fs.FileMode) error {
	return write(name, data, mode, Self, os.Link)
}

// Replace writes a file, whether or not it exists. The umask does not affect its mode.
func Replace(name string, data []byte, mode fs.FileMode, owner Owner) error {
	return write(name, data, mode, owner, os.Rename)
}

func write(name string, data []byte, mode fs.FileMode, owner Owner, publish func(from, to string) error) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".new-")
	if err != nil {
		return fmt.Errorf("write %s: %w", name, errors.Unwrap(err))
	}
	defer func() { _ = os.Remove(f.Name()) }() // a rename has removed it already
	_, err = f.Write(data)
	if err == nil && owner != Self {
		err = f.Chown(owner.User, owner.Group)
	}
	if err = errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err == nil {
		err = errors.Unwrap(publish(f.Name(), name))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return SyncDir(filepath.Dir(name))
}

// SyncDir makes the names in a directory durable.
func SyncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
