package procpool

import (
	"context"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	activeInterval = 100 * time.Millisecond
	// Suspended processes are measured too, because a timer signal can resume them.
	suspendedInterval = 2 * time.Second
	// interactiveCPU is the CPU time after which an invocation's process yields to the node.
	interactiveCPU = 5 * time.Second
	// A process may use smallScratchBytes even if less than minFreeBytes of the disk are free.
	smallScratchBytes = 16 << 20
	minFreeBytes      = 2 << 30
)

// samples is what the monitor remembers about a process.
type samples struct {
	overMemory bool
	peakBytes  atomic.Int64
	lastBytes  atomic.Int64
	invocation int64
	cpuBefore  time.Duration // at the first sample of that invocation
	walking    atomic.Bool   // the scratch directory is being measured
}

// wakeMonitor is called under mu by a running invocation.
func (pool *Pool) wakeMonitor() {
	if !pool.monitoring {
		pool.monitoring = true
		pool.work.Go(supervise.Func(pool.closing, func() { supervise.Loop(pool.closing, func(context.Context) { pool.monitor() }) }))
	}
	pool.resumed.Notify()
}

// monitor enforces limits, and suspends and stops idle processes. It returns when no process is left.
func (pool *Pool) monitor() {
	for {
		select {
		case <-time.After(activeInterval):
		case <-pool.closing.Done():
			return
		}
		processes, active := pool.tendIdle()
		if len(processes) == 0 {
			return
		}
		if pool.confined {
			pool.enforceAll(processes)
		}
		if !active || !pool.confined {
			select {
			case <-time.After(suspendedInterval):
			case <-pool.resumed:
			case <-pool.closing.Done():
			}
		}
	}
}

// tendIdle suspends or stops idle processes. It returns all processes, and whether any is not suspended.
func (pool *Pool) tendIdle() (processes []*process, active bool) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	expired := func(p *process) bool { return p.alive.Err() != nil || time.Since(p.idleSince) > pool.limits.stopAfter }
	for _, p := range pool.idle {
		if expired(p) {
			pool.work.Go(supervise.Func(pool.closing, func() { pool.stopIdle(expired) })) // deleting files must not delay the next sample
		} else if p.confined && time.Since(p.idleSince) > pool.limits.suspendAfter {
			p.suspended = true
			p.child.Suspend(true)
		}
	}
	pool.monitoring = len(pool.processes) > 0
	return slices.Clone(pool.processes), slices.ContainsFunc(pool.processes, func(p *process) bool { return !p.suspended })
}

func (pool *Pool) enforceAll(processes []*process) {
	children := lists.Map(processes, func(p *process) *sandbox.Process { return p.child })
	for i, usage := range sandbox.Measure(children) {
		pool.enforce(processes[i], usage)
	}
}

func (pool *Pool) enforce(p *process, usage sandbox.GroupUsage) {
	s, limit := &p.samples, p.function.memoryBytes()
	// Memory is counted twice between vfork and exec, so a moderate excess must last for two samples.
	if usage.MemoryBytes > 2*limit || usage.MemoryBytes > limit && s.overMemory {
		p.stop(newFault(LimitExceeded, "Runtime.OutOfMemory", "the function used %d MB of memory; its MemorySize is %d MB", usage.MemoryBytes>>20, limit>>20))
	}
	s.peakBytes.Store(max(s.peakBytes.Load(), usage.MemoryBytes))
	s.lastBytes.Store(usage.MemoryBytes)
	s.overMemory = usage.MemoryBytes > limit
	if usage.Threads > pool.limits.threads {
		p.stop(newFault(LimitExceeded, "Runtime.ThreadLimitExceeded", "the function has more than %d processes and threads", pool.limits.threads))
	}
	if n := p.invocations.Load(); n != s.invocation {
		s.invocation, s.cpuBefore = n, usage.CPU
	} else if usage.CPU-s.cpuBefore > interactiveCPU {
		p.child.LowerPriority()
	}
	if s.walking.CompareAndSwap(false, true) {
		pool.work.Go(supervise.Func(pool.closing, func() {
			defer s.walking.Store(false)
			begun := time.Now()
			p.enforceScratch(usage.UnlinkedBytes)
			select { // a directory with many files is measured less often
			case <-time.After(min(20*time.Since(begun), suspendedInterval)):
			case <-pool.closing.Done():
			}
		}))
	}
}

func (p *process) enforceScratch(unlinkedBytes int64) {
	const errorType = "Runtime.StorageLimitExceeded"
	limit := p.function.scratchBytes()
	used, err := treeBytes(p.scratch, limit)
	used += unlinkedBytes
	switch {
	case err != nil:
		p.stop(newFault(LimitExceeded, errorType, "cannot measure the function's temporary directory: %.300q", err))
	case used > limit:
		p.stop(newFault(LimitExceeded, errorType, "the function's temporary files exceed its EphemeralStorage of %d MB", limit>>20))
	case endangersDisk(p.scratch, used):
		p.stop(newFault(LimitExceeded, errorType, "the function has %d MB of temporary files, and the node's disk is nearly full", used>>20))
	}
}

func endangersDisk(scratch string, usedBytes int64) bool {
	var disk syscall.Statfs_t
	return usedBytes > smallScratchBytes && syscall.Statfs(scratch, &disk) == nil && int64(disk.Bavail)*int64(disk.Bsize) < minFreeBytes
}
