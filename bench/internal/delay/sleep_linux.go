package delay

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// newSleeper returns a more precise time.Sleep for one goroutine. In an idle process, the runtime's timers
// can be a millisecond late, which is as long as the delays themselves.
func newSleeper() (sleep func(time.Duration), closeTimer func()) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return time.Sleep, func() {}
	}
	timer := os.NewFile(uintptr(fd), "timerfd")
	var expirations [8]byte
	return func(d time.Duration) {
		err := unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
		if err == nil {
			_, err = timer.Read(expirations[:])
		}
		if err != nil {
			time.Sleep(d)
		}
	}, func() { _ = timer.Close() }
}
