package storage

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// tightFS keeps compactions as small as they can be. Pebble enlarges one out of
// level 0 by its neighbours, up to 25 times the size of a table and a part of the free
// space; and what could have moved down as it is then is written again. The size of
// tables is wanted for itself, so it is told of little free space. The store's own
// reserve asks the disk.
type tightFS struct{ FS }

const toldFree = 4 << 20

func (t tightFS) Unwrap() FS { return t.FS }

func (t tightFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	u, err := t.FS.GetDiskUsage(path)
	if errors.Is(err, vfs.ErrUnsupported) { // one in memory: it shall compact as a disk does
		return vfs.DiskUsage{AvailBytes: toldFree, TotalBytes: toldFree}, nil
	}
	u.AvailBytes = min(u.AvailBytes, toldFree)
	return u, err
}
