// Package sandbox starts a child process with the restrictions that the operating system offers
// without privileges. The child never outlives its parent. In a container with a memory limit, a watchdog
// kills children before the kernel would kill the container.
package sandbox

import (
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// Policy says what a process may use. Only Linux enforces it.
type Policy struct {
	Execute   []string // programs, libraries and directories of them
	Read      []string // files and directories; missing ones are skipped
	Write     string   // a directory, or ""
	DataBytes int64    // writable virtual memory
	FileBytes int64    // the size of each written file

	// Kind and Name identify the process in a [Kill].
	Kind Kind
	Name string

	Env []string // the whole environment, on every system

	// Unconfined is for the operator's own programs. Only Env and the memory watchdog apply then, and the child still
	// ends with its parent.
	Unconfined bool

	// Application is for arbitrary programs. They may use IP sockets, list the directories that they can
	// read, and run and link files in Write. They cannot leave their process group, signal or reconfigure
	// other processes, or change the owners of files. Only in a View can they change modes and times.
	Application bool
	// Batch is for an Application that processes data in the background. It starts with the lowest CPU and
	// disk priority, on every system, and may open more files. It can read one /proc/PID/stat, which Spark
	// needs: its own in a View, and otherwise its parent's.
	Batch bool
	// View may be set for an Application if CheckViews succeeds. The command then has no standard input.
	View *View
	// DeniedPorts are TCP ports that an Application can neither connect to nor bind, at any address.
	// See RestrictsPorts.
	DeniedPorts []uint16
}

// GroupUsage is what a process and its descendants use.
type GroupUsage struct {
	MemoryBytes   int64 // resident or swapped, without mapped files
	Threads       int
	CPU           time.Duration
	UnlinkedBytes int64 // open files that are in no directory
}

// Process is a started child. It is safe for concurrent use.
type Process struct {
	cmd     *exec.Cmd
	release func()
	wait    func() error // reaps the process once
	// unwatch is called before the process is reaped. It returns nil unless the watchdog has killed the process.
	unwatch func() *Kill

	mu      sync.Mutex // held while the process ID is in use, because reaping frees the ID
	stopped bool
	exit    error
}

// Start starts cmd with only the policy's environment, in a process group of its own. The caller must call Stop.
func Start(cmd *exec.Cmd, policy Policy) (*Process, error) {
	cmd.Env = append([]string{}, policy.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := &Process{cmd: cmd, release: func() {}, wait: sync.OnceValue(cmd.Wait), unwatch: func() *Kill { return nil }}
	if err := p.start(policy); err != nil {
		_ = p.Stop()
		return nil, err
	}
	p.watch(policy)
	if policy.Batch {
		lowerPriority(cmd.Process.Pid, batchNiceness)
	}
	return p, nil
}

// Stop kills the process group, waits for the process and returns how it ended, which is [ErrOutOfMemory] if the
// watchdog has killed it. It may be called repeatedly.
func (p *Process) Stop() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		p.stopped = true
		if p.cmd.Process != nil {
			_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
			_ = p.cmd.Process.Kill() // in case it has left the group
			kill := p.unwatch()
			p.exit = p.wait()
			if state := p.cmd.ProcessState; kill != nil && state != nil && !state.Exited() { // else it was already done
				p.exit = ErrOutOfMemory
				reportKill(*kill)
			}
		}
		p.release()
	}
	return p.exit
}

// LowerPriority makes all threads of the process yield CPU and disk to other processes.
func (p *Process) LowerPriority() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		lowerPriority(p.cmd.Process.Pid, 10)
	}
}

const batchNiceness = 19

func lowerPriority(group, niceness int) {
	_ = syscall.Setpriority(syscall.PRIO_PGRP, group, niceness) // fails if the priority is already lower
	lowerIOPriority(group)
}
