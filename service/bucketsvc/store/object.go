package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/delivery/objectname"
)

// CheckKey returns an error unless key can name an object. A key that ends with a slash is a folder
// marker: an empty object that is stored as a mark on the directory.
func CheckKey(key string) error {
	if len(key) > 1024 {
		return ErrKeyTooLong
	}
	if err := objectname.Check(strings.TrimSuffix(key, "/")); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidKey, err)
	}
	return nil
}

func isMarker(key string) bool { return strings.HasSuffix(key, "/") }

// Object is an open object. It keeps its content if the key is written or deleted through a Store.
type Object struct {
	Info
	file *os.File
	stat *unix.Stat_t
}

// Close releases the object. o may be nil.
func (o *Object) Close() error {
	if o == nil {
		return nil
	}
	return o.file.Close()
}

// ReadAt implements io.ReaderAt.
func (o *Object) ReadAt(p []byte, offset int64) (int, error) {
	if offset >= o.Size {
		return 0, io.EOF
	}
	return o.file.ReadAt(p, offset)
}

// Send writes a range of the object to w, with sendfile if w supports that. It is not safe for concurrent use.
func (o *Object) Send(w io.Writer, offset, length int64) (int64, error) {
	if _, err := o.file.Seek(offset, io.SeekStart); err != nil || length == 0 {
		return 0, err
	}
	return io.CopyN(w, o.file, length)
}

// Open opens an object, which the caller must close.
func (b *Bucket) Open(key string) (*Object, error) {
	if err := b.checkKey(key); err != nil {
		return nil, err
	}
	parent, name := split(key)
	dir, err := b.dir.walk(parent)
	if err != nil {
		return nil, ifAbsent(err, ErrNoKey)
	}
	defer dir.Close()
	return b.openIn(dir, name, key)
}

func (b *Bucket) openIn(dir folder, name, key string) (*Object, error) {
	for {
		f, err := dir.open(name, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY) // a named pipe must not block
		if err != nil {
			if st, failed := dir.stat(name); failed == nil && !isRegular(st) && !isMarker(key) {
				return nil, ErrNoKey // such as a socket
			}
			return nil, ifAbsent(err, ErrNoKey)
		}
		o, recorded, err := b.describe(f, key)
		// A file that has just been replaced has lost its sidecar, and must not pass for one that never had any.
		if err == nil && (recorded || dir.holds(name, f)) {
			return o, nil
		}
		f.Close()
		if err != nil {
			return nil, err
		}
	}
}

// describe returns the object that f holds, and whether it has stored metadata.
func (b *Bucket) describe(f *os.File, key string) (o *Object, recorded bool, err error) {
	st, err := fstat(f)
	if err != nil {
		return nil, false, err
	}
	if isMarker(key) && !isDir(st) || !isMarker(key) && !isRegular(st) {
		return nil, false, ErrNoKey
	}
	info, recorded, err := b.readRecord(f, key, st)
	switch {
	case err != nil:
		return nil, false, err
	case !recorded && isMarker(key):
		return nil, false, ErrNoKey
	case !recorded:
		info = plainInfo(key, st)
	}
	return &Object{info, f, st}, recorded, nil
}

// Condition is what must hold of a key for a write to take effect. The zero value always holds.
type Condition struct {
	Absent bool   // there is no object
	ETag   string // there is an object with this ETag, or with any if it is "*"
}

// current checks c, and returns the object at key or nil.
func (b *Bucket) current(key string, c Condition) (*Object, error) {
	o, err := b.Open(key)
	switch {
	case errors.Is(err, ErrNoKey) && c.ETag == "":
		return nil, nil
	case err == nil && (c.Absent || c.ETag != "" && c.ETag != "*" && c.ETag != o.ETag):
		o.Close()
		return nil, ErrPrecondition
	}
	return o, err
}

// SetTags replaces the tags of an object.
func (b *Bucket) SetTags(ctx context.Context, key string, tags map[string]string) error {
	if err := b.store.checkSpace(0); err != nil {
		return err
	}
	var o *Object
	err := b.locked(ctx, func() (err error) {
		if o, err = b.Open(key); err != nil {
			return err
		}
		o.Tags = tags
		return b.writeRecord(o.file, o.stat, o.Info)
	})
	defer o.Close()
	if err != nil {
		return err
	}
	return b.store.sync(o.file)
}
