//go:build unix

package ratesearch

import (
	"syscall"
	"time"
)

// ProcessCPUTime returns the processor time that this process has used, or 0 if that is unknown.
func ProcessCPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
