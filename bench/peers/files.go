package main

import (
	"bufio"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// Files are written when they have so much, or when their first record is so old.
const (
	fileMiB = 64
	fileAge = time.Second

	settled = 250 * time.Millisecond // since a file was written to: it is whole
)

// files is a topic whose records end in files below a directory.
type files struct {
	dir     string
	parquet bool // or else gzip
	to      interface {
		Put(ctx context.Context, records []client.Record) error
		drop(ctx context.Context) error
	}
	records, bytes atomic.Int64     // that were put
	flushing       sync.Mutex       // one caller polls at a time, because polling takes CPU time from the server
	contents       map[string]int64 // by path; guarded by flushing
}

func (f *files) Writer(context.Context, int) (harness.Writer, error) { return f, nil }

func (f *files) Put(ctx context.Context, records []client.Record) error {
	if err := f.to.Put(ctx, records); err != nil {
		return err
	}
	bytes := 0
	for _, r := range records {
		bytes += len(r.Data)
	}
	f.records.Add(int64(len(records)))
	f.bytes.Add(int64(bytes))
	return nil
}

func (f *files) drop(ctx context.Context) error { return f.to.drop(ctx) }

// Flush returns when everything is in files.
func (f *files) Flush(ctx context.Context) error {
	f.flushing.Lock()
	defer f.flushing.Unlock()
	if f.contents == nil {
		f.contents = map[string]int64{}
	}
	want, unit := f.records.Load(), "rows"
	if !f.parquet {
		want, unit = want+f.bytes.Load(), "bytes" // with a line break after each record
	}
	for {
		there := int64(0)
		err := f.each(func(path string) (err error) {
			if f.contents[path] == 0 || !f.parquet { // only Runnel writes Parquet, and its files appear whole
				f.contents[path], err = f.content(path)
			}
			there += f.contents[path]
			return err
		})
		if err != nil || there >= want {
			return err
		}
		if err := retry.Wait(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("only %d of %d %s were delivered to files: %w", there, want, unit, err)
		}
	}
}

// each tells the files, but for those that may be written just now.
func (f *files) each(do func(path string) error) error {
	return filepath.WalkDir(f.dir, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) || err == nil && time.Since(info.ModTime()) < settled {
			return nil
		}
		if err != nil {
			return err
		}
		return do(path)
	})
}

// content returns the rows of a Parquet file, or the uncompressed bytes of a gzip file. It reads only
// the file's end, so that it takes no CPU time from the server. A gzip file counts one byte more,
// because its last line may have no line break.
func (f *files) content(path string) (int64, error) {
	in, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = in.Close() }()
	info, err := in.Stat()
	if err != nil {
		return 0, err
	}
	if f.parquet {
		p, err := parquet.OpenFile(in, info.Size())
		if err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		return p.NumRows(), nil
	}
	var end [4]byte // the size of what was compressed
	if _, err := in.ReadAt(end[:], info.Size()-4); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return int64(binary.LittleEndian.Uint32(end[:])) + 1, nil
}

type row struct {
	ID string `parquet:"id,optional"`
}

func (f *files) readAll(context.Context) (all harness.Tally, err error) {
	var count, stored int64
	err = f.each(func(path string) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		count, stored = count+1, stored+info.Size()
		if f.parquet {
			rows, err := parquet.ReadFile[row](path)
			for _, r := range rows {
				all.Count([]byte(r.ID))
			}
			return err
		}
		in, err := os.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = in.Close() }()
		plain, err := gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		lines := bufio.NewScanner(plain)
		for lines.Scan() {
			all.Count(lines.Bytes())
		}
		return lines.Err()
	})
	harness.Logf("%d files hold %.4f bytes per byte put", count, float64(stored)/float64(f.bytes.Load()))
	if f.parquet { // Rows do not keep the length of their JSON, so only their number and IDs are compared.
		all.Bytes = f.bytes.Load()
	}
	return all, err
}
