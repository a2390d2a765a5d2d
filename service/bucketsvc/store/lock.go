package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// lockStripes is the number of lock files. It is part of the format: all processes must agree on it.
const lockStripes = 256

func lockStripe(bucket string) uint32 {
	return crc32.ChecksumIEEE([]byte(strings.ToLower(bucket))) % lockStripes
}

// locked runs f while no other goroutine or process changes the names in a bucket. The kernel releases
// the lock of a process that dies. An object's data is never written or synced under the lock.
func (s *Store) locked(ctx context.Context, bucket string, f func() error) error {
	stripe := lockStripe(bucket)
	if err := acquire(ctx, s.locks[stripe]); err != nil {
		return err
	}
	defer func() { <-s.locks[stripe] }()
	dir, err := s.makeFolder(s.top, lockDir)
	if err != nil {
		return err
	}
	file, err := dir.open(fmt.Sprintf("%02x", stripe), unix.O_RDWR|unix.O_CREAT)
	dir.Close()
	if err != nil {
		return err
	}
	defer file.Close()
	// A blocking flock could not be cancelled.
	for pause := 50 * time.Microsecond; ctx.Err() == nil; pause = min(2*pause, 2*time.Millisecond) {
		if ok, err := tryLock(file); err != nil {
			return err
		} else if ok {
			return f()
		}
		time.Sleep(pause)
	}
	return context.Cause(ctx)
}

// tryLock locks f until it is closed.
func tryLock(f *os.File) (bool, error) {
	err := call("lock", f.Name(), func() error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) })
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	return err == nil, err
}

func acquire(ctx context.Context, slots chan struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
