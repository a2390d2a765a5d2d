package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/runnel-io/runnel/cmd/runnel/internal/wholefile"
)

// checkOwnDirs rejects directories that the node could not write to, or that root must not hand over to it.
// The installation creates those that are missing, and changes the owner of an empty data directory.
func (in *Installation) checkOwnDirs() error {
	user := in.opts.Owner.User
	if in.opts.Owner == wholefile.Self {
		user = os.Geteuid()
	}
	for _, dir := range in.ownDirs() {
		dir = filepath.Clean(dir)
		info, err := os.Stat(dir)
		switch {
		case err == nil && ownerOf(info) == user:
			continue
		case err == nil && isLink(dir):
			return refusal("If that is the right directory, give it to the node's user with chown.", "%s is a link to a directory that the node's user does not own", dir)
		case err == nil && dir != filepath.Clean(in.Config.DataDir) && dir != LogDir: // systemd sets the owner of LogDir
			return refusal(`Name a file in a new directory, or in `+LogDir+`, with "runnel cluster bundle --set audit-log=FILE".`,
				"the node's user does not own %s, so it cannot create the audit log there", dir)
		}
		for above := dir; above != filepath.Dir(above); above = filepath.Dir(above) {
			if info, err := os.Lstat(above); err == nil && info.Mode()&fs.ModeSymlink != 0 && ownerOf(info) != 0 && ownerOf(info) != os.Geteuid() {
				return refusal("Create the directory yourself, and give it to the node's user.", "the path %s leads through another user's link, %s", dir, above)
			}
		}
	}
	return nil
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func isLink(name string) bool {
	_, err := os.Readlink(filepath.Clean(name))
	return err == nil
}

// setOwner fails if dir is a link, because the node's user may have put one in its place.
func setOwner(dir string, mode fs.FileMode, owner wholefile.Owner) error {
	f, err := os.OpenFile(filepath.Clean(dir), os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0) // a final slash would follow it
	if err != nil {
		return err
	}
	return errors.Join(f.Chown(owner.User, owner.Group), f.Chmod(mode), f.Close())
}
