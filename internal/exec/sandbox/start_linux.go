package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

func (p *Process) start(policy Policy) error {
	var lifeline [2]int
	if err := unix.Pipe2(lifeline[:], unix.O_CLOEXEC); err != nil {
		return err
	}
	p.release = func() {
		_, _ = unix.Close(lifeline[0]), unix.Close(lifeline[1])
		p.reapOrphans()
	}
	if policy.Unconfined {
		if err := p.cmd.Start(); err != nil {
			return err
		}
		return attachLifeline(lifeline, p.cmd.Process.Pid)
	}
	if policy.Batch {
		policy.Read = append([]string{"/proc/self/stat"}, policy.Read...) // of the process that applies the rules
		p.keepOpen("/proc/self/stat")
	}
	launch, err := p.fork(policy)
	if err != nil {
		return err
	}
	pid := p.cmd.Process.Pid
	if policy.Batch {
		p.keepOpen(fmt.Sprintf("/proc/%d/stat", pid))
	}
	if err := errors.Join(attachLifeline(lifeline, pid), launch()); err != nil {
		return err
	}
	// Best effort: /proc may be missing or read-only.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0)
	for resource, most := range resourceLimits(policy) {
		var limit unix.Rlimit
		if err := unix.Getrlimit(resource, &limit); err != nil {
			return fmt.Errorf("read resource limit %d: %w", resource, err)
		}
		limit.Cur = min(limit.Cur, uint64(most))
		limit.Max = limit.Cur
		if err := unix.Prlimit(pid, resource, &limit, nil); err != nil {
			return fmt.Errorf("set resource limit %d: %w", resource, err)
		}
	}
	return nil
}

// keepOpen holds a file of /proc until the process stops. Otherwise the kernel may give the file a new
// inode, to which its Landlock rule does not apply.
func (p *Process) keepOpen(path string) {
	if file, err := os.Open(path); err == nil {
		release := p.release
		p.release = func() {
			_ = file.Close()
			release()
		}
	}
}

// fork creates the child process. The command runs once launch has returned.
//
// Without a View, it restricts one thread of this process and forks from it, so that the child inherits
// the restrictions. The thread then ends: Landlock would let the child read its memory through /proc.
func (p *Process) fork(policy Policy) (launch func() error, err error) {
	if policy.View != nil {
		namespaces, err := viewNamespaces()
		if err != nil {
			return nil, err
		}
		return startLauncher(p.cmd, policy, namespaces)
	}
	rules := offlineRules()
	if policy.Application {
		rules = applicationRules(p.cmd.SysProcAttr, landlockVersion(), os.Getpid(), false)
	}
	started := make(chan error)
	go onDisposableThread(func() {
		err := restrictThread(policy, rules)
		if err == nil {
			err = p.cmd.Start()
		}
		started <- err
	})
	return func() error { return nil }, <-started
}

// attachLifeline kills a process group when this process dies. PR_SET_PDEATHSIG would fire when the
// forking thread ends. Instead, this process holds both ends of a pipe whose I/O signal is SIGKILL to
// the group. When this process dies, the kernel closes one end first, which raises the signal of the other.
func attachLifeline(pipe [2]int, group int) error {
	for _, end := range pipe {
		for _, setting := range [][2]int{{unix.F_SETOWN, -group}, {unix.F_SETSIG, int(unix.SIGKILL)}, {unix.F_SETFL, unix.O_ASYNC}} {
			if _, err := unix.FcntlInt(uintptr(end), setting[0], setting[1]); err != nil {
				return fmt.Errorf("tie the child's life to this process: %w", err)
			}
		}
	}
	return nil
}

func resourceLimits(policy Policy) map[int]int64 {
	limits := map[int]int64{unix.RLIMIT_CORE: 0, unix.RLIMIT_DATA: policy.DataBytes, unix.RLIMIT_FSIZE: policy.FileBytes}
	if policy.Application {
		limits[unix.RLIMIT_NOFILE] = 1024
		if policy.Batch { // Spark holds 300 jars open, and 200 files for each task that shuffles
			limits[unix.RLIMIT_NOFILE] = 16384
		}
		// This limit counts all threads of the user, so it is only a backstop between two calls of Measure.
		var load string
		var running, threads int64
		text, _ := os.ReadFile("/proc/loadavg")
		if _, err := fmt.Sscanf(string(text), "%s %s %s %d/%d", &load, &load, &load, &running, &threads); err == nil {
			limits[unix.RLIMIT_NPROC] = threads + 4096
		}
	}
	return limits
}

// onDisposableThread runs f on a thread that ends with the calling goroutine and runs no other
// goroutine until then. It avoids the main thread, which Go cannot end.
func onDisposableThread(f func()) {
	runtime.LockOSThread()
	if unix.Gettid() != unix.Getpid() {
		f()
		return
	}
	defer runtime.UnlockOSThread()
	moved := make(chan struct{})
	go onDisposableThread(func() {
		close(moved)
		f()
	})
	<-moved
}

func restrictThread(policy Policy, rules []rule) error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	if err := applyLandlock(policy); err != nil {
		return fmt.Errorf("apply Landlock rules: %w", err)
	}
	dropCapabilities()
	if err := restrictSystemCalls(rules); err != nil {
		return fmt.Errorf("apply seccomp filter: %w", err)
	}
	return nil
}

// dropCapabilities matters for root and in a launcher. The child keeps only the means to read
// files of other owners. A service manager may forbid the calls, and then grants no capabilities.
func dropCapabilities() {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if unix.Capget(&header, &sets[0]) == nil && sets[0].Permitted|sets[1].Permitted != 0 {
		kept := sets[0].Effective & (1 << unix.CAP_DAC_OVERRIDE)
		sets = [2]unix.CapUserData{{Effective: kept, Permitted: kept}}
		_ = unix.Capset(&header, &sets[0])
	}
}

// Usage returns the resident memory and the CPU time of the process, if they are known.
func (p *Process) Usage() (residentBytes int64, cpu time.Duration, ok bool) {
	proc, err := procfs.NewProc(p.cmd.Process.Pid)
	if err != nil {
		return 0, 0, false
	}
	stat, err := proc.Stat()
	return int64(stat.ResidentMemory()), time.Duration(stat.CPUTime() * float64(time.Second)), err == nil
}

func lowerIOPriority(group int) {
	const whoProcessGroup, lowestBestEffort = 2, 2<<13 | 7
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, whoProcessGroup, uintptr(group), lowestBestEffort)
}
