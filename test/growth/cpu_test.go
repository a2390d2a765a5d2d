//go:build faults && linux

package growth

import (
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// cpuTime returns the time that all threads of a process have run, in user and kernel mode.
func cpuTime(pid int) (time.Duration, error) {
	const scheduled = 2 // the clock that clock_getcpuclockid(3) returns
	var t unix.Timespec
	err := unix.ClockGettime(^int32(pid)<<3|scheduled, &t)
	return time.Duration(t.Nano()), err
}

// coresDuring returns how many cores each node used while f ran.
func coresDuring(t testing.TB, nodes processes.Cluster, f func()) []float64 {
	read := func() (seconds []float64) {
		for _, n := range nodes {
			used, err := cpuTime(n.PID())
			check(t, err)
			seconds = append(seconds, used.Seconds())
		}
		return seconds
	}
	began, before := time.Now(), read()
	f()
	cores := read()
	for i := range cores {
		cores[i] = (cores[i] - before[i]) / time.Since(began).Seconds()
	}
	return cores
}

// limitCPU holds each node to a fraction of a core until the test ends. Like a container's CPU limit,
// it suspends a node that has used up its time. It does so with signals, which need no privilege.
func limitCPU(t testing.TB, nodes processes.Cluster, cores float64) {
	var limiters sync.WaitGroup
	t.Cleanup(limiters.Wait)
	for _, n := range nodes {
		process, err := os.FindProcess(n.PID())
		check(t, err)
		limiters.Go(func() {
			if err := throttle(t.Context().Done(), process, cores); err != nil {
				t.Errorf("limit the CPU time of the node at %s: %v", n.GRPC, err)
			}
		})
	}
}

// throttle is a token bucket of CPU time. A process repays whatever it overdraws between two checks.
func throttle(done <-chan struct{}, process *os.Process, cores float64) error {
	const (
		interval = 4 * time.Millisecond
		saved    = 100 * time.Millisecond // for how long unused time is kept; the default period of a control group
	)
	paidUntil, suspended := time.Now(), false
	used, err := cpuTime(process.Pid)
	for tick := time.Tick(interval); err == nil; {
		select {
		case <-tick:
		case <-done:
			return process.Signal(syscall.SIGCONT)
		}
		before, now := used, time.Now()
		if used, err = cpuTime(process.Pid); err != nil {
			break
		}
		if now.Sub(paidUntil) > saved {
			paidUntil = now.Add(-saved)
		}
		paidUntil = paidUntil.Add(time.Duration(float64(used-before) / cores))
		switch overdrawn := paidUntil.After(now); {
		case overdrawn && !suspended:
			suspended, err = true, process.Signal(syscall.SIGSTOP)
		case !overdrawn && suspended:
			suspended, err = false, process.Signal(syscall.SIGCONT)
		}
	}
	return err
}
