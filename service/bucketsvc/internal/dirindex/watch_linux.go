package dirindex

import (
	"encoding/binary"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

const zfsMagic = 0x2fc12fc1

// localFileSystems are changed only through this kernel. On others, inotify misses what other machines do.
var localFileSystems = []uint32{
	unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC,
	unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, zfsMagic,
}

// watcher is an inotify instance that is created on first use. The kernel queues its events until drain.
type watcher struct {
	fd     int
	buffer []byte // nil while there is no instance
	closed bool
}

// add returns a watch descriptor, or 0 if dir cannot be watched.
func (w *watcher) add(dir *os.File) int {
	var fs unix.Statfs_t
	if w.closed || unix.Fstatfs(int(dir.Fd()), &fs) != nil || !slices.Contains(localFileSystems, uint32(fs.Type)) {
		return 0
	}
	if w.buffer == nil {
		fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
		if err != nil {
			return 0
		}
		w.fd, w.buffer = fd, make([]byte, 64<<10)
	}
	watch, err := unix.InotifyAddWatch(w.fd, "/proc/self/fd/"+strconv.Itoa(int(dir.Fd())), unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE)
	if err != nil {
		return 0
	}
	return watch
}

func (w *watcher) remove(watch int) {
	_, _ = unix.InotifyRmWatch(w.fd, uint32(watch)) // fails if the directory is gone
}

// drain passes the queued events to apply.
func (w *watcher) drain(apply func(event)) {
	for w.buffer != nil {
		n, err := unix.Read(w.fd, w.buffer)
		if err != nil {
			if err != unix.EAGAIN {
				apply(event{watch: -1})
			}
			return
		}
		for b, word := w.buffer[:n], binary.NativeEndian.Uint32; len(b) > 0; {
			mask, end := word(b[4:]), unix.SizeofInotifyEvent+word(b[12:])
			e := event{
				watch: int(int32(word(b))), name: unix.ByteSliceToString(b[unix.SizeofInotifyEvent:end]),
				exists: mask&(unix.IN_CREATE|unix.IN_MOVED_TO) != 0, moved: mask&unix.IN_MOVE != 0,
			}
			if mask&unix.IN_ISDIR != 0 && e.name != "" {
				e.name += "/"
			}
			apply(e)
			b = b[end:]
		}
	}
}

func (w *watcher) close() {
	if w.buffer != nil {
		unix.Close(w.fd)
	}
	*w = watcher{closed: true}
}
