// Package duckdb runs a caller's SELECT in the DuckDB program, as a confined child process.
//
// A Session serves one statement. Parse checks the caller's text in a process that can read no data,
// and replaces every table name with a placeholder. The user of this package resolves the tables and
// passes them to Bind. Run then executes the result in a process that can read exactly their files.
// docs/services/query/limits.md describes the layers of confinement.
package duckdb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
)

// Config holds the limits of each session. Zero values select the defaults.
type Config struct {
	Program       string // a name on PATH, or a path; default "duckdb"
	Dir           string // holds the scratch directories; required
	MemoryBytes   int64  // default 1 GiB
	ScratchBytes  int64  // downloads, spilled data and output together; default 10 GiB
	MinFreeBytes  int64  // scratch space leaves this much of the disk free; default 1 GiB
	Threads       int    // default half of the cores
	Concurrency   int    // the most sessions at once, which share a container's memory; default 2
	ReservedBytes int64  // of a container's memory, for the node's other child processes
}

// sessionMemory returns the memory limit of one session.
func (c Config) sessionMemory(root fs.FS) int64 {
	limit := cmp.Or(c.MemoryBytes, 1<<30)
	if available, limited := memory.ForChildren(root); limited {
		// Kubernetes kills the whole container, and so the node, if the processes in it exceed its limit.
		return min(limit, memoryWithin((available-c.ReservedBytes)/int64(cmp.Or(c.Concurrency, 2))))
	}
	return limit
}

// Engine opens sessions. It is safe for concurrent use.
type Engine struct {
	config  Config
	program atomic.Pointer[duckdbcli.Program]
}

const scratchPrefix = "session-"

// New returns an engine, and removes the scratch directories that a killed node left behind.
// It neither looks for DuckDB nor creates Dir.
func New(config Config) (*Engine, error) {
	if config.Dir == "" || config.MemoryBytes < 0 || config.ScratchBytes < 0 || config.Threads < 0 {
		return nil, errors.New("the query engine needs a scratch directory and limits that are not negative")
	}
	config.MemoryBytes = config.sessionMemory(os.DirFS("/"))
	config.ScratchBytes = cmp.Or(config.ScratchBytes, 10<<30)
	config.MinFreeBytes = cmp.Or(config.MinFreeBytes, 1<<30)
	// DuckDB needs about 128 MiB for each thread.
	config.Threads = cmp.Or(config.Threads, max(1, min(runtime.GOMAXPROCS(0)/2, int(config.MemoryBytes>>27))))
	var err error
	if config.Dir, err = filepath.Abs(config.Dir); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(config.Dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), scratchPrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(config.Dir, entry.Name())))
		}
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("clean the scratch directory of queries: %w", err)
	}
	return &Engine{config: config}, nil
}

// Program finds DuckDB. It looks again if the program was missing or is gone, so installing or
// upgrading DuckDB needs no restart.
func (e *Engine) Program(ctx context.Context) (duckdbcli.Program, error) {
	if known := e.program.Load(); known != nil {
		if _, err := os.Stat(known.Path); err == nil {
			return *known, nil
		}
	}
	found, err := duckdbcli.Find(ctx, e.config.Program)
	if err == nil {
		e.program.Store(&found)
	}
	return found, err
}
