package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// warmUpShare is the fraction of a replay's data that its warm-up uses, as a divisor.
const warmUpShare = 4

// replay measures how fast a topic of the given size is read from its start.
//
// Every system gets the same records in the same number of partitions, and starts with none of its
// files in the page cache. Otherwise a system that writes through that cache would read from
// memory, and one that bypasses it from the disk. The warm-up reads another topic, so that it
// does not fill the servers' own caches with the records that are measured.
func (t *turn) replay(ctx context.Context, l load, bytes int64) ([]sample, error) {
	if _, err := t.replayTopic(ctx, l, l.name+"-warm", bytes/warmUpShare); err != nil {
		return nil, fmt.Errorf("warm up: %w", err)
	}
	return t.replayTopic(ctx, l, l.name, bytes)
}

func (t *turn) replayTopic(ctx context.Context, l load, name string, bytes int64) ([]sample, error) {
	return t.with(ctx, l, name, func(to topic) ([]sample, error) {
		put, err := l.fill(ctx, to, bytes)
		if err != nil {
			return nil, fmt.Errorf("fill: %w", err)
		}
		if err := t.servers.settle(ctx); err != nil {
			return nil, err
		}
		if err := evict(t.dir); err != nil {
			return nil, fmt.Errorf("drop the servers' files from the page cache: %w", err)
		}
		read, err := t.account(ctx, l, func() (outcome, error) { return readBack(ctx, to, put) })
		return []sample{read}, err
	})
}

// readBack reads a whole topic, and fails unless it holds exactly the records that were put.
func readBack(ctx context.Context, from topic, put tally) (outcome, error) {
	begun := time.Now()
	all, err := from.readAll(ctx)
	return outcome{put: all, took: time.Since(begun)}, errors.Join(err, put.same(all))
}

// evict drops the files below dir from the page cache. It needs no privilege.
func evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			err = evictFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a server has just deleted it
		}
		return err
	})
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

// readEach reads n partitions in parallel and adds up their records.
func readEach(ctx context.Context, n int, read func(ctx context.Context, i int) (tally, error)) (all tally, err error) {
	parts := make([]tally, n)
	group, ctx := errgroup.WithContext(ctx)
	for i := range parts {
		group.Go(func() (err error) {
			parts[i], err = read(ctx, i)
			return err
		})
	}
	err = group.Wait()
	for _, p := range parts {
		all.add(p)
	}
	return all, err
}

// partitioned is a topic made of several, for a system without partitions. Each caller writes to one.
type partitioned []topic

func (p partitioned) writer(ctx context.Context, caller int) (writer, error) {
	return p[caller%len(p)].writer(ctx, caller)
}

func (p partitioned) readAll(ctx context.Context) (tally, error) {
	return readEach(ctx, len(p), func(ctx context.Context, i int) (tally, error) { return p[i].readAll(ctx) })
}

func (p partitioned) drop(ctx context.Context) (err error) {
	for _, t := range p {
		err = errors.Join(err, t.drop(ctx))
	}
	return err
}
