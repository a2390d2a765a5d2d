package delay

import (
	"os"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// onSpareThread calls do on a thread that ends afterwards. A child inherits the seccomp filter and the priority
// of the thread that starts it, so do can set them for a child without changing this process.
func onSpareThread(do func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() != os.Getpid() {
			do() // The runtime ends a thread that is still locked when its goroutine returns.
			return
		}
		// The main thread would never end. While it is locked here, the next goroutine gets another.
		defer runtime.UnlockOSThread()
		onSpareThread(do)
	}()
	<-done
}

// startUrgent starts a command that gets a core soon after it wakes, because a real network or disk does not
// wait for one. A short time slice achieves that since Linux 6.12. The higher priority needs a privilege.
func startUrgent(cmd *exec.Cmd) (err error) {
	onSpareThread(func() {
		urgent := unix.SchedAttr{Runtime: uint64(100 * time.Microsecond), Nice: -15}
		if unix.SchedSetAttr(0, &urgent, 0) != nil {
			urgent.Nice = 0
			_ = unix.SchedSetAttr(0, &urgent, 0) // The totals show if the delays are too long.
		}
		err = cmd.Start()
	})
	return err
}
