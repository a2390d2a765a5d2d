package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/objectname"
)

// rangedStore is what the stores of all directories and clouds can do.
type rangedStore interface {
	Store
	destination.Archive
	OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
}

// Folder is the objects in one directory, or below one prefix of one bucket. Tiered storage keeps its
// objects in a Folder. It is safe for concurrent use.
type Folder struct {
	store    rangedStore
	prefix   string // "", or ends in a slash
	location string
}

// OpenFolder returns the folder at cfg.Location, which must include the bucket if it is a cloud's URL.
// It creates a directory that does not exist, and sends no request to a bucket.
func OpenFolder(ctx context.Context, cfg Config) (*Folder, error) {
	if dir := strings.TrimPrefix(cfg.Location, "file://"); !strings.Contains(dir, "://") {
		return openDirFolder(dir, cfg.Setting)
	}
	u, open, err := openCloud(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if u.Host == "" {
		return nil, invalid("%s: the URL names no bucket; use %s://BUCKET/PREFIX", cfg.Setting, u.Scheme)
	}
	f := &Folder{location: (&Buckets{cloud: u}).Remote()}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		if objectname.Check(prefix) != nil || path.Clean(prefix) != prefix {
			return nil, invalid("%s: the URL's prefix is not a valid object name", cfg.Setting)
		}
		f.prefix = prefix + "/"
	}
	if f.store, err = open(u.Host, ""); err != nil {
		return nil, err
	}
	return f, nil
}

func openDirFolder(dir, setting string) (*Folder, error) {
	if dir == "" {
		return nil, invalid("%s: specify a directory, or the URL of a bucket", setting)
	}
	if scheme, _, ok := strings.Cut(dir, ":"); ok && (scheme == "s3" || scheme == "gs" || scheme == "azblob") {
		return nil, invalid("%s: invalid URL; use %s://BUCKET/PREFIX", setting, scheme)
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	_, err = os.Stat(dir)
	created := errors.Is(err, fs.ErrNotExist)
	store, err := directory.OpenBuckets(dir) // unlike directory.Open, it makes a new directory durable
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	if created {
		// The records are as private as those in the data directory. Some network file systems have no modes.
		_ = os.Chmod(dir, 0o700) //nolint:gosec // a directory
	}
	return &Folder{store: store, location: dir}, nil
}

// String describes the location without any part of the URL that could hold a secret.
func (f *Folder) String() string { return f.location }

// Close releases the directory, if the folder is one.
func (f *Folder) Close() error {
	if c, ok := f.store.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Put stores the output of write durably, whole or not at all. If the name is taken, either object remains.
func (f *Folder) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	return f.store.Put(ctx, destination.Object{Name: f.prefix + name, Write: write})
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
// positive. The error for a missing object matches fs.ErrNotExist.
func (f *Folder) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 || length <= 0 {
		return nil, invalid("cannot read %d bytes at offset %d of %s", length, offset, name)
	}
	return f.store.OpenRange(ctx, f.prefix+name, offset, length)
}

// List yields the names that begin with prefix.
func (f *Folder) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for name, err := range f.store.List(ctx, f.prefix+prefix, "") {
			if !yield(strings.TrimPrefix(name, f.prefix), err) {
				return
			}
		}
	}
}

// Remove deletes an object. A missing object is not an error.
func (f *Folder) Remove(ctx context.Context, name string) error {
	return f.store.Remove(ctx, f.prefix+name)
}
