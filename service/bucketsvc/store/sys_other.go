//go:build !linux

package store

import (
	"os"

	"golang.org/x/sys/unix"
)

const errNoAttribute = unix.ENOATTR

func startWriteback(*os.File, int64, int64) {}

func blockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }
