package nodecmd

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/runnel-io/runnel/internal/config"
)

const ephemeralPattern = "runnel-ephemeral-*"

// useTemporaryData gives a node a new data directory, which remove deletes. The process locks the directory
// and then marks it, so a marked one that is not locked belongs to a killed node, and is deleted here.
func useTemporaryData(cfg *config.Node) (remove func() error, _ error) {
	const marker = "delete-when-unlocked"
	marked, _ := filepath.Glob(filepath.Join(os.TempDir(), ephemeralPattern, marker))
	for _, name := range marked {
		if held, err := lockDir(filepath.Dir(name)); err == nil {
			_ = errors.Join(os.RemoveAll(held.Name()), held.Close()) // it may be another user's
		}
	}
	dir, err := os.MkdirTemp("", ephemeralPattern)
	if err != nil {
		return nil, err
	}
	held, err := lockDir(dir)
	remove = func() error { return errors.Join(os.RemoveAll(dir), held.Close()) }
	if err = cmp.Or(err, os.WriteFile(filepath.Join(dir, marker), nil, 0o600)); err != nil {
		return nil, errors.Join(err, remove())
	}
	cfg.DataDir = filepath.Join(dir, "data")
	cfg.Paths = append(cfg.Paths, config.Path{Setting: "data-dir", Name: cfg.DataDir, Dir: true})
	return remove, nil
}

func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
