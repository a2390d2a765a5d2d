package testenv

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
)

// CopyLive copies a directory that is in use as it was at one moment, which is what a killed process
// leaves. A plain copy could fail on a file that is renamed meanwhile, or mix the files of two moments.
// CopyLive therefore copies again until no file has changed during the copy. It replaces the directory to.
func CopyLive(to, from string) error {
	ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
	defer cancel()
	source := os.DirFS(from)
	return Poll(ctx, func() error { return copyUnchanged(to, source) })
}

var errChanged = errors.New("the directory changed while it was copied")

func copyUnchanged(to string, from fs.FS) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	before, err := fileVersions(from)
	if err != nil {
		return err
	}
	if err := os.CopyFS(to, from); err != nil {
		return err
	}
	after, err := fileVersions(from)
	if err == nil && !maps.Equal(before, after) {
		return errChanged
	}
	return err
}

// fileVersions returns the size and modification time of every file. The time shows a write in place.
func fileVersions(files fs.FS) (map[string]string, error) {
	versions := map[string]string{}
	err := fs.WalkDir(files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			versions[path] = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	return versions, err
}
