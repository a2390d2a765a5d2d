package duckdb

import (
	"context"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
)

const (
	monitorInterval = 50 * time.Millisecond
	// interactiveCPU is the CPU time that a process gets at normal priority. Without it, a trivial
	// query would take seconds on a busy machine.
	interactiveCPU = 500 * time.Millisecond
	// smallScratchBytes is the scratch space that a session may use even on a nearly full disk.
	smallScratchBytes = 16 << 20
)

// residentLimit returns the memory at which a process is killed. DuckDB's memory_limit covers its
// buffers, but not its code or the values of expressions.
func residentLimit(memoryBytes int64) int64 { return memoryBytes/4*5 + 128<<20 }

// memoryWithin is the inverse of residentLimit, but leaves enough to read JSON.
func memoryWithin(residentBytes int64) int64 {
	return max(128<<20, (residentBytes-residentLimit(0))/5*4)
}

// monitor returns nil when done is closed, or the reason why the process must be killed.
func (s *Session) monitor(ctx context.Context, child *sandbox.Process, done <-chan struct{}) error {
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	var nextScratchCheck time.Time
	for {
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
		}
		resident, cpu, known := child.Usage()
		if resident > residentLimit(s.config.MemoryBytes) {
			return s.memoryError()
		}
		if !known || cpu > interactiveCPU {
			child.LowerPriority()
		}
		if start := time.Now(); start.After(nextScratchCheck) {
			if err := s.CheckScratch(); err != nil {
				return err
			}
			nextScratchCheck = start.Add(min(20*time.Since(start), time.Second)) // there may be many files
		}
	}
}

// CheckScratch returns an error if the session uses more disk space than it may. It is called while
// DuckDB runs; code that fills Dir should call it too. It is safe for concurrent use.
func (s *Session) CheckScratch() error { return s.Reserve(0) }

// Reserve is CheckScratch for a session that is about to write more bytes.
func (s *Session) Reserve(bytes int64) error {
	used := bytes
	_ = filepath.WalkDir(s.root, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // DuckDB removes files at any time
		}
		if info, err := entry.Info(); err == nil {
			// A hard link to a bucket's object takes no space.
			if stat, ok := info.Sys().(*syscall.Stat_t); ok && (stat.Nlink == 1 || info.IsDir()) {
				used += stat.Blocks * 512
			}
		}
		return nil
	})
	if used > s.config.ScratchBytes {
		return s.scratchError()
	}
	var disk syscall.Statfs_t
	if used > smallScratchBytes && syscall.Statfs(s.root, &disk) == nil && int64(disk.Bavail)*int64(disk.Bsize)-bytes < s.config.MinFreeBytes {
		return errorf(Exhausted, "the query needs scratch space, but %d MiB of the node's disk must stay free", s.config.MinFreeBytes>>20)
	}
	return nil
}

func (s *Session) memoryError() error {
	return errorf(Exhausted, "the query exceeded its memory limit of %d MiB; read less data, or raise --query-memory and any memory limit of the node's container", s.config.MemoryBytes>>20)
}

func (s *Session) scratchError() error {
	return errorf(Exhausted, "the query exceeded its scratch space of %d MiB; read less data or raise --query-disk", s.config.ScratchBytes>>20)
}
