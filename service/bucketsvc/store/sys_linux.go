package store

import (
	"os"

	"golang.org/x/sys/unix"
)

const errNoAttribute = unix.ENODATA

// startWriteback lets the disk work while more data arrives. It also keeps the final sync short, which
// could otherwise delay the syncs of the Raft log.
func startWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE) // the final sync reports errors
}

func blockSize(st *unix.Statfs_t) int64 { return int64(st.Frsize) }
