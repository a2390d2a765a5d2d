package faultfs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FlipText flips a bit in each occurrence of text in the files of dir, which has
// no subdirectories, and returns their paths. It fails if there is no occurrence.
func FlipText(fs vfs.FS, dir, text string) (paths []string, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		f, err := fs.Open(path)
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(f)
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
		for at := bytes.LastIndex(content, []byte(text)); at >= 0; at = bytes.LastIndex(content[:at], []byte(text)) {
			if err := Flip(fs, path, int64(at), 1); err != nil {
				return nil, err
			}
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("no file in %s contains %q", dir, text)
	}
	return slices.Compact(paths), nil
}
