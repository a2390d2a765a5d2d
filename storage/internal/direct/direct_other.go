//go:build !linux

package direct

import "github.com/cockroachdb/pebble/v2/vfs"

// Wrap returns fs: only Linux has direct writes.
func Wrap(fs vfs.FS) vfs.FS { return fs }

func setDirect(vfs.File, bool) error { return nil }
