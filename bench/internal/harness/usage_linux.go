package harness

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// WriteSynced writes data to f and calls fdatasync.
func WriteSynced(f *os.File, data []byte) error {
	if _, err := f.Write(data); err != nil {
		return err
	}
	return unix.Fdatasync(int(f.Fd()))
}

// WriteBack writes all dirty pages of the file system that holds dir to the disk.
func WriteBack(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
}

func evictFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	// The kernel keeps dirty pages, so they are written out first.
	const writeAndWait = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	fd := int(f.Fd())
	return errors.Join(unix.SyncFileRange(fd, 0, 0, writeAndWait), unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED), f.Close())
}

func cpuTime(pid int) (time.Duration, error) {
	const scheduled = 2 // the clock that clock_getcpuclockid(3) returns
	var t unix.Timespec
	if err := unix.ClockGettime(^int32(pid)<<3|scheduled, &t); err != nil {
		return 0, fmt.Errorf("read CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}
