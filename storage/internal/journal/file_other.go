//go:build !linux

package journal

import "github.com/cockroachdb/pebble/v2/vfs"

func allocate(vfs.File, int64) {}

// mayBeLinked is true of every file on a disk, so only Linux recycles those.
func mayBeLinked(f vfs.File) bool { return f.Fd() != vfs.InvalidFd }

func dropCache(vfs.File) {}
