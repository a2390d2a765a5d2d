package procpool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
)

// Commands borrow the functions' memory. They run for hours, so admission ignores them, and no function ever
// waits for one. Memory sizes are rarely used in full; if the measured total does exceed the pool's limit,
// idle functions and then the newest command are stopped.

// CommandMemoryBytes returns the most that all commands together can reserve.
func (pool *Pool) CommandMemoryBytes() int64 { return pool.admission.limit.quarters(3).memoryBytes }

// Reserve takes the capacity for a command, if it is free now. release may be called repeatedly.
func (pool *Pool) Reserve(memoryBytes int64) (release func(), ok bool) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	functions, _ := pool.admission.current()
	limit, wanted := pool.admission.limit, load{pool.batch.processes + 1, pool.batch.memoryBytes + memoryBytes}
	if !wanted.within(load{limit.processes, min(pool.CommandMemoryBytes(), limit.memoryBytes-functions.memoryBytes)}) {
		return nil, false
	}
	pool.batch = wanted
	return sync.OnceFunc(func() {
		pool.mu.Lock()
		defer pool.mu.Unlock()
		pool.batch = load{pool.batch.processes - 1, pool.batch.memoryBytes - memoryBytes}
	}), true
}

// commandRun is a Command that runs.
type commandRun struct {
	Command
	pool      *Pool
	scratch   string
	child     *sandbox.Process
	usage     Usage
	lastBytes int64 // of memory; written under Pool.mu
}

// monitor returns nil when the program exits, or the reason to kill it. It is separate from the functions'
// monitor, which must not wait while a large JVM is measured.
func (r *commandRun) monitor(ctx context.Context, exited <-chan struct{}) error {
	pool := r.pool
	pool.mu.Lock()
	pool.commands = append(pool.commands, r)
	pool.mu.Unlock()
	defer func() {
		pool.mu.Lock()
		defer pool.mu.Unlock()
		removeFirst(&pool.commands, func(other *commandRun) bool { return other == r })
	}()
	for pause := activeInterval; ; {
		select {
		case <-exited:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-pool.closing.Done():
			return ErrClosed
		case <-time.After(pause):
		}
		begun := time.Now()
		if err := r.enforce(sandbox.Measure([]*sandbox.Process{r.child})[0]); err != nil {
			return err
		}
		pause = min(max(activeInterval, 50*time.Since(begun)), time.Second) // about 2% of a core
	}
}

func (r *commandRun) enforce(now sandbox.GroupUsage) error {
	r.usage = Usage{max(r.usage.PeakMemoryBytes, now.MemoryBytes), max(r.usage.CPU, now.CPU)}
	// Memory is counted twice between vfork and exec, so a moderate excess must last for two samples.
	lasting := max(min(now.MemoryBytes, r.lastBytes), now.MemoryBytes/2)
	if lasting > r.MemoryBytes {
		return fmt.Errorf("the job used %d MB of memory, and its limit is %d MB; see --job-memory", now.MemoryBytes>>20, r.MemoryBytes>>20)
	}
	for r.mustYield(now.MemoryBytes, lasting) {
		if !r.pool.stopIdle(func(*process) bool { return true }) {
			return errors.New("the job was stopped because functions needed its memory; raise --function-memory")
		}
	}
	if now.Threads > r.pool.limits.threads {
		return fmt.Errorf("the job has more than %d processes and threads", r.pool.limits.threads)
	}
	used, err := treeBytes(r.scratch, r.ScratchBytes)
	switch used += now.UnlinkedBytes; {
	case err != nil:
		return fmt.Errorf("cannot measure the job's temporary directory: %.300q", err)
	case used > r.ScratchBytes:
		return fmt.Errorf("the job's temporary files exceed %d MB; see --job-disk", r.ScratchBytes>>20)
	}
	return checkDisk(r.scratch, used)
}

func checkDisk(path string, usedBytes int64) error {
	if endangersDisk(path, usedBytes) {
		return fmt.Errorf("the job has %d MB of temporary files, and the node's disk is nearly full", usedBytes>>20)
	}
	return nil
}

// DiskGuard keeps Command.Prepare, which runs before the monitor, from filling the disk. The zero value is ready.
type DiskGuard struct{ writtenBytes int64 }

// Writer returns a writer to file that fails if the guard's files are large and the disk is nearly full.
func (g *DiskGuard) Writer(file *os.File) io.Writer { return guardedFile{g, file} }

type guardedFile struct {
	guard *DiskGuard
	file  *os.File
}

func (f guardedFile) Write(p []byte) (int, error) {
	f.guard.writtenBytes += int64(len(p))
	if err := checkDisk(f.file.Name(), f.guard.writtenBytes); err != nil {
		return 0, err
	}
	return f.file.Write(p)
}

// mustYield records a sample, and reports whether the functions and the older commands leave too little memory.
func (r *commandRun) mustYield(sampleBytes, neededBytes int64) bool {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	r.lastBytes = sampleBytes
	left := r.pool.admission.limit.memoryBytes
	for _, p := range r.pool.processes {
		left -= min(p.samples.lastBytes.Load(), p.function.memoryBytes()) // beyond that, the function is stopped
	}
	for _, older := range r.pool.commands {
		if older == r {
			break
		}
		left -= min(older.lastBytes, older.MemoryBytes)
	}
	return neededBytes > left
}
