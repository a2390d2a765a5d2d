package lake

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"path/filepath"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// Bucket is an open bucket, from Directory or Remote. Only a View can use it.
type Bucket interface {
	entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error]
	openRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error)
	put(ctx context.Context, key string, content io.Reader, condition store.Condition) error
	remove(ctx context.Context, key string) error
	// path returns the file that holds an object, or "" if the object is not on this machine.
	path(key string) string
	close()
}

// Directory returns the Bucket for b, whose directory is dir.
func Directory(b *store.Bucket, dir string) Bucket { return directory{b, dir} }

// InDirectory returns a Lake of the subdirectories of dir. Its buckets have no owners, so it suits tests
// and benchmarks that run without a node.
func InDirectory(dir string) (*Lake, error) {
	all, err := store.Open(dir)
	return &Lake{Logger: slog.Default(), Open: func(_ context.Context, _, name string) (Bucket, error) {
		b, err := all.Bucket(name)
		return Directory(b, filepath.Join(dir, name)), err
	}}, err
}

type directory struct {
	bucket *store.Bucket
	dir    string
}

func (d directory) entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		q := store.Query{Prefix: prefix, Limit: 1000, SkipDigests: true}
		if shallow {
			q.Delimiter = "/"
		}
		for {
			page, err := d.bucket.List(ctx, q)
			if err != nil {
				yield(destination.Entry{}, err)
				return
			}
			for _, o := range page.Objects {
				if !yield(destination.Entry{Name: o.Key, Size: o.Size, Modified: o.Modified}, nil) {
					return
				}
			}
			for _, folder := range page.Prefixes {
				if !yield(destination.Entry{Name: folder}, nil) {
					return
				}
			}
			if q.After, q.Epoch = page.Next, page.Epoch; page.Next == "" {
				return
			}
		}
	}
}

func (d directory) openRange(_ context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	o, err := d.bucket.Open(key)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(o, offset, length), o}, nil
}

func (d directory) put(ctx context.Context, key string, content io.Reader, condition store.Condition) error {
	_, err := d.bucket.Put(ctx, key, store.Body{Reader: content}, store.Attributes{}, condition)
	return err
}

func (d directory) remove(ctx context.Context, key string) error {
	return d.bucket.Delete(ctx, store.Deletion{Key: key})[0]
}

func (d directory) path(key string) string { return filepath.Join(d.dir, key) }
func (d directory) close()                 { d.bucket.Close() }

// Remote returns the Bucket for a bucket in an object store.
func Remote(objects destination.Browser) Bucket { return remote{objects: objects} }

type remote struct {
	objects destination.Browser
	replace bool // put overwrites, as it always does in a directory
}

func (r remote) entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	return r.objects.Entries(ctx, prefix, shallow)
}

func (r remote) openRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	return r.objects.OpenRange(ctx, key, offset, length)
}

func (r remote) put(ctx context.Context, key string, content io.Reader, _ store.Condition) error {
	return r.objects.Put(ctx, destination.Object{Name: key, Replace: r.replace, Write: func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	}})
}

func (r remote) remove(ctx context.Context, key string) error { return r.objects.Remove(ctx, key) }
func (remote) path(string) string                             { return "" }
func (remote) close()                                         {}
