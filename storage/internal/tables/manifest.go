package tables

import (
	"errors"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// WalkManifest reads the manifest up to the first record that is not intact; end is
// what came in its place.
func WalkManifest(fs vfs.FS, path string) (good int64, end, err error) {
	f, err := fs.Open(path)
	if err != nil {
		return 0, nil, err
	}
	r := record.NewReader(f, 0)
	for {
		rec, err := r.Next()
		if err == nil {
			_, err = io.Copy(io.Discard, rec)
		}
		if err != nil {
			return good, err, f.Close()
		}
		good = r.Offset()
	}
}

// ForeignOptions reports whether the store was last opened with another order of
// keys, another way to merge, or logs elsewhere. It never is, so the file that
// says so is damaged.
func ForeignOptions(err error) bool {
	var elsewhere pebble.ErrMissingWALRecoveryDir
	return errors.As(err, &elsewhere) || err != nil && strings.Contains(err.Error(), " name from file ")
}
