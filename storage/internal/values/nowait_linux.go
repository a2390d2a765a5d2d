package values

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// readNoWait fills p if all of it is in the page cache.
func readNoWait(fd uintptr, p []byte, off int64) (done, supported bool) {
	if fd == vfs.InvalidFd {
		return false, false
	}
	n, err := unix.Preadv2(int(fd), [][]byte{p}, off, unix.RWF_NOWAIT)
	return err == nil && n == len(p), err == nil || errors.Is(err, unix.EAGAIN)
}
