package faultfs

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Sized is a file system that reports the free space that a test sets. Writes succeed regardless.
type Sized struct {
	vfs.FS

	TotalBytes uint64
	UsedBytes  atomic.Uint64
}

// GetDiskUsage implements vfs.FS.
func (s *Sized) GetDiskUsage(string) (vfs.DiskUsage, error) {
	used := s.UsedBytes.Load()
	return vfs.DiskUsage{AvailBytes: s.TotalBytes - used, TotalBytes: s.TotalBytes, UsedBytes: used}, nil
}

// Unwrap implements vfs.FS.
func (s *Sized) Unwrap() vfs.FS { return s.FS }
