package sandbox

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// maxScratchEntries bounds the time for which the watchdog walks a directory.
const maxScratchEntries = 2000

// heldBytes estimates what killing a child would free: the memory of its processes, and its files in a tmpfs.
// It is faster than [Measure], and counts the pages that its processes share more than once.
func (c *watched) heldBytes(members []procfs.Proc) int64 {
	var private, mapped, inFiles int64
	sizeByInode := make(map[uint64]int64)
	for _, proc := range members {
		status, _ := proc.NewStatus() // zero if it has just ended
		private, mapped = private+int64(status.RssAnon+status.VmPTE), mapped+int64(status.RssShmem)
		descriptors, _ := proc.FileDescriptors()
		for _, fd := range descriptors {
			var stat unix.Stat_t
			if path := fmt.Sprintf("/proc/%d/fd/%d", proc.PID, fd); inMemory(path) && unix.Stat(path, &stat) == nil && stat.Nlink == 0 {
				sizeByInode[stat.Ino] = stat.Blocks * 512
			}
		}
	}
	if entries := 0; inMemory(c.scratch) {
		_ = filepath.WalkDir(c.scratch, func(path string, _ fs.DirEntry, _ error) error {
			var stat unix.Stat_t
			if unix.Lstat(path, &stat) == nil {
				sizeByInode[stat.Ino] = stat.Blocks * 512
			}
			if entries++; entries > maxScratchEntries {
				return fs.SkipAll
			}
			return nil
		})
	}
	for _, size := range sizeByInode {
		inFiles += size
	}
	return private + max(mapped, inFiles) // the mapped pages may be those of the files
}

// holdsMemory reports whether a killed child has yet to release memory. Its owner deletes the scratch directory.
func (c *watched) holdsMemory(members []procfs.Proc) bool {
	return inMemory(c.scratch) || slices.ContainsFunc(members, func(proc procfs.Proc) bool {
		stat, err := proc.Stat()
		return err == nil && (stat.State != "Z" || stat.NumThreads > 1)
	})
}

// inMemory reports whether a file exists in a tmpfs, as those from memfd_create do.
func inMemory(path string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && stat.Type == unix.TMPFS_MAGIC
}
