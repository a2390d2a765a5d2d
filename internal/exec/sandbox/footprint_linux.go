package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	// maxScratchEntries bounds the time for which the watchdog walks a directory.
	maxScratchEntries = 2000
	// inspectTimeout is how long the watchdog waits for file systems, one of which may hang.
	inspectTimeout = 500 * time.Millisecond
)

// inspectFiles calls look for each child, and returns the results that arrive in time. It skips a child
// whose last call still hangs, so that goroutines do not pile up.
func inspectFiles[T any](all []*watched, look func(*watched) T) map[*watched]T {
	type result struct {
		child *watched
		value T
	}
	results, started := make(chan result, len(all)), 0
	for _, c := range all {
		if c.inspecting.CompareAndSwap(false, true) {
			started++
			go func() {
				value := look(c)
				c.inspecting.Store(false)
				results <- result{c, value}
			}()
		}
	}
	found := make(map[*watched]T)
	for timeout := time.After(inspectTimeout); len(found) < started; {
		select {
		case r := <-results:
			found[r.child] = r.value
		case <-timeout:
			return found
		}
	}
	return found
}

// largest returns the child whose death would free the most, with that amount and the total of all children.
// A child holds the memory of its processes, and its files in a tmpfs. The estimate is faster than [Measure],
// and counts the pages that processes share more than once.
func largest(all []*watched, members map[int][]procfs.Proc) (child *watched, most, total int64) {
	inFiles := inspectFiles(all, func(c *watched) int64 { return c.fileBytes(members[c.group]) })
	for _, c := range all {
		var private, mapped int64
		for _, proc := range members[c.group] {
			status, _ := proc.NewStatus() // zero if it has just ended
			private, mapped = private+int64(status.RssAnon+status.VmPTE), mapped+int64(status.RssShmem)
		}
		bytes := private + max(mapped, inFiles[c]) // the mapped pages may belong to the same files
		if total += bytes; child == nil || bytes > most {
			child, most = c, bytes
		}
	}
	return child, most, total
}

// fileBytes returns the size of a child's files in a tmpfs.
func (c *watched) fileBytes(members []procfs.Proc) (total int64) {
	sizeByInode := make(map[uint64]int64)
	for _, proc := range members {
		for _, path := range deletedFiles(proc) {
			var stat unix.Stat_t
			if inMemory(path) && unix.Stat(path, &stat) == nil && stat.Nlink == 0 {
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
		total += size
	}
	return total
}

// deletedFiles returns the paths in /proc of a process's open files that may have been deleted. Reading
// those links does not call the files' own file systems.
func deletedFiles(proc procfs.Proc) (paths []string) {
	descriptors, _ := proc.FileDescriptors()
	for _, fd := range descriptors {
		path := fmt.Sprintf("/proc/%d/fd/%d", proc.PID, fd)
		if target, err := os.Readlink(path); strings.HasSuffix(target, " (deleted)") || errors.Is(err, unix.ENAMETOOLONG) {
			paths = append(paths, path)
		}
	}
	return paths
}

// holdMemory reports whether a killed child has yet to release memory. Its owner deletes the scratch directory.
func holdMemory(ending []*watched, members map[int][]procfs.Proc) bool {
	hasFiles := inspectFiles(ending, func(c *watched) bool { return inMemory(c.scratch) })
	return slices.ContainsFunc(ending, func(c *watched) bool {
		return hasFiles[c] || slices.ContainsFunc(members[c.group], func(proc procfs.Proc) bool {
			stat, err := proc.Stat()
			return err == nil && (stat.State != "Z" || stat.NumThreads > 1)
		})
	})
}

// inMemory reports whether a file exists in a tmpfs, as those from memfd_create do.
func inMemory(path string) bool {
	var stat unix.Statfs_t
	return unix.Statfs(path, &stat) == nil && stat.Type == unix.TMPFS_MAGIC
}
