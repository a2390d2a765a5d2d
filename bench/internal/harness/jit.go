package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// CompilerCPU returns the CPU time of the servers' JIT compiler threads. It is 0 unless they are HotSpot JVMs.
func (s Servers) CompilerCPU() (total time.Duration) {
	for _, p := range s {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.cmd.Process.Pid)) // The pattern is valid.
		for _, path := range threads {
			if stat, err := os.ReadFile(path); err == nil { // Otherwise the thread has exited.
				total += compilerTime(string(stat))
			}
		}
	}
	return total
}

// compilerTime parses a thread's stat file; see proc_pid_stat(5). The kernel truncates the thread's name.
func compilerTime(stat string) (total time.Duration) {
	const utime, stime, tick = 11, 12, 10 * time.Millisecond
	_, rest, _ := strings.Cut(stat, " CompilerThre) ")
	if fields := strings.Fields(rest); len(fields) > stime {
		for _, field := range fields[utime : stime+1] {
			ticks, _ := strconv.Atoi(field) // The kernel writes numbers.
			total += time.Duration(ticks) * tick
		}
	}
	return total
}
