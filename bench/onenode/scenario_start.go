package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
)

const (
	startBytes       = 100_000_000_000
	startParts       = 25
	startRecordBytes = 256 << 10
	goalFullStart    = 10 * time.Second
)

// runStart starts a node that holds 100 GB, after a kill and after a stop. So that a tenth of that is
// disk enough, records are zeros, which are cut out of finished tables as holes. The store compresses
// nothing: it has as many tables, and as large ones, as with any other data.
func runStart(ctx context.Context, b *bench) (err error) {
	defer func() { err = errors.Join(err, b.remove("start")) }()
	n, err := b.start(ctx, "start")
	if err != nil {
		return err
	}
	b.report.Below("start", "startup time of an empty node", 1, n.ready.Seconds(), seconds)
	put, err := b.fillBlank(ctx, n)
	if err = errors.Join(err, n.kill()); err != nil {
		return err
	}
	for _, after := range []string{"kill -9", "a clean stop"} {
		if err := host.Evict(b.dataDir("start")); err != nil {
			return err
		}
		err := b.with(ctx, "start", func(n *node) error {
			what := fmt.Sprintf("startup time with %s after %s, cold cache", gigabytes(put.bytes), after)
			b.report.Below("start", what, goalFullStart.Seconds(), n.ready.Seconds(), seconds)
			first, err := readFirsts(ctx, n) // a start that serves nothing is none
			if err == nil {
				b.report.Note("start", "first record of a cold shard, median / max", took(first.At(0.5))+" / "+took(first.At(1)))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) fillBlank(ctx context.Context, n *node) (total written, err error) {
	c, err := n.connect(connections)
	if err != nil {
		return total, err
	}
	defer func() { _ = c.Close() }()
	if _, err := create(ctx, c, streamName, warmShards); err != nil {
		return total, err
	}
	if _, err := create(ctx, c, "cold", coldShards); err != nil {
		return total, err
	}
	if err := putCold(ctx, c, 1); err != nil {
		return total, err
	}
	hollow := map[string]bool{}
	for range startParts {
		if err := digHoles(ctx, b.dataDir("start"), hollow); err != nil {
			return total, err
		}
		l := &puts{
			client: c, stream: streamName, workers: batchWorkers, records: 1, size: startRecordBytes, blank: true,
			bytes: b.bytes(startBytes) / startParts, first: uint64(total.records),
		}
		part, _, err := l.run(ctx)
		if err != nil {
			return total, err
		}
		total.add(part)
		b.sayf("  %s, %d sparse tables", gigabytes(total.bytes), len(hollow))
	}
	return total, nil
}

// digHoles frees the zeros of the tables below dir that are finished and not hollow yet.
func digHoles(ctx context.Context, dir string, hollow map[string]bool) error {
	const finishedAfter = 5 * time.Second
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".sst" || hollow[path] {
			return err
		}
		if info, err := e.Info(); err != nil || time.Since(info.ModTime()) < finishedAfter {
			return nil // a compaction has removed it, or it has its turn next time
		}
		hollow[path] = true
		out, err := exec.CommandContext(ctx, "fallocate", "--dig-holes", path).CombinedOutput()
		if _, gone := os.Stat(path); err != nil && gone == nil {
			return fmt.Errorf("punch holes in %s: %w: %s", path, err, out)
		}
		return nil
	})
}
