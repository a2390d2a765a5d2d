package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// limit writes entries of a size to three files at the same time and syncs each, one
// entry after the other: no code of anybody, no network, no caller.
func limit(ctx context.Context, dir string, entry int, length time.Duration) (o harness.Outcome, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return o, err
	}
	var files [replicas]*os.File
	for i := range files {
		if files[i], err = os.Create(filepath.Join(dir, strconv.Itoa(i))); err != nil {
			return o, err
		}
		defer func() { err = errors.Join(err, files[i].Close(), os.Remove(files[i].Name())) }()
	}
	src := harness.Random(entry)
	begun := time.Now()
	for time.Since(begun) < length && ctx.Err() == nil {
		data := src.Take(1)[0].Data
		var all errgroup.Group
		for _, f := range files {
			all.Go(func() error { return harness.WriteSynced(f, data) })
		}
		if err := all.Wait(); err != nil {
			return o, err
		}
		o.Count(data)
	}
	o.Took = time.Since(begun)
	return o, ctx.Err()
}
