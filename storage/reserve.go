package storage

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The reserve keeps free what the store needs to finish what it has begun:
// flushes of all memtables, and the largest compaction or rewrite of a file. Bytes that were promised
// since the last look at the disk count as used.
const (
	reserveMemtables  = 4
	reserveCompaction = 128 << 20
	lookEvery         = 200 * time.Millisecond
	lookAfterBytes    = 16 << 20
)

type reserve struct {
	store    *Store
	next     atomic.Int64 // unix nanoseconds of the next look
	free     atomic.Int64 // above the reserve, at the last look
	promised atomic.Int64 // since then
	size     atomic.Int64 // of the reserve
	looked   atomic.Bool  // ever: free means nothing before
}

// CheckWritable tells whether bytes more may be written: ErrDiskFull if that
// would touch the reserve. Callers ask before they propose; the bytes then
// count as used.
func (s *Store) CheckWritable(bytes int64) error { return s.CheckReserve(bytes, 0) }

// CheckReserve is CheckWritable for a caller that may use a share of the reserve, from 0 to 1. With
// at most half of it in use, the store can still reclaim space. It rarely makes a system call.
func (s *Store) CheckReserve(bytes int64, share float64) error {
	if err := s.Err(); err != nil {
		return err
	}
	r := &s.reserve
	if !s.journaled() {
		bytes *= 2 // Pebble's log and a table
	}
	promised := r.promised.Add(bytes)
	now := time.Now().UnixNano()
	next := r.next.Load()
	if (now >= next || promised > lookAfterBytes) && r.next.CompareAndSwap(next, now+int64(lookEvery)) || !r.looked.Load() {
		if err := r.look(); err != nil {
			return err
		}
	}
	usable := int64(share * float64(r.size.Load()))
	if free := r.free.Load() + usable - max(r.promised.Load(), bytes); free < 0 { // a look has forgotten these bytes, too
		s.collector.Wake()
		return fmt.Errorf("%w: %d more bytes must be free in %s", ErrDiskFull, -free, s.cfg.Dir)
	}
	return nil
}

// Crowded tells that less than a fifth of the disk is free: what is kept only in case that
// somebody wants it should go.
func (s *Store) Crowded() bool {
	free, total, err := s.cfg.FreeBytes(s.cfg.Dir)
	return err == nil && free < total/5
}

// Space returns the free and total bytes of the store's file system, and how many of the free
// bytes are above the reserve.
func (s *Store) Space() (free, total uint64, spare int64, err error) {
	free, total, err = s.cfg.FreeBytes(s.cfg.Dir)
	return free, total, int64(free) - s.reserve.bytes(total), err
}

// shortOfSpace reports whether at most 5% of the disk is left above the reserve. Only then
// is it worth copying much data to free a little.
func (s *Store) shortOfSpace() bool {
	_, total, spare, err := s.Space()
	return err == nil && spare <= int64(total/20)
}

// roomToReclaim returns ErrDiskFull unless bytes can be written and still leave space for the
// log and a flush, without which the store would fail. Reclaiming space may use the reserve.
func (s *Store) roomToReclaim(bytes int64) error {
	free, _, err := s.cfg.FreeBytes(s.cfg.Dir)
	if need := uint64(bytes + 2*s.cfg.MemtableBytes); err == nil && free < need { //nolint:gosec // a size
		return fmt.Errorf("%w: compaction needs %d more free bytes", ErrDiskFull, need-free)
	}
	return err
}

func (r *reserve) look() error {
	free, total, err := r.store.cfg.FreeBytes(r.store.cfg.Dir)
	if err != nil {
		return fmt.Errorf("check free space: %w", err)
	}
	r.size.Store(r.bytes(total))
	r.free.Store(int64(free) - r.bytes(total))
	r.promised.Store(0)
	r.looked.Store(true)
	return nil
}

// below reports whether less than so many bytes of the disk were free at the last look.
func (r *reserve) below(bytes int64) bool {
	return r.looked.Load() && r.free.Load()+r.size.Load() < bytes
}

func (r *reserve) bytes(total uint64) int64 {
	if r.store.cfg.ReserveBytes > 0 {
		return r.store.cfg.ReserveBytes
	}
	return max(int64(total/20), reserveMemtables*r.store.cfg.MemtableBytes+reserveCompaction)
}

// freeBytes asks the file system; one in memory has no end.
func freeBytes(fs FS) func(string) (free, total uint64, err error) {
	return func(dir string) (uint64, uint64, error) {
		u, err := fs.GetDiskUsage(dir)
		if err == vfs.ErrUnsupported { //nolint:errorlint // Pebble returns it bare
			return 1 << 62, 0, nil
		}
		return u.AvailBytes, u.TotalBytes, err
	}
}
