// Package store keeps buckets as directories and objects as plain files. It knows nothing of HTTP or
// of accounts. docs/internals/formats/buckets.md describes the layout.
//
// The files are the only source of truth: a regular file that any program puts below a bucket's
// directory is an object. A write goes to a temporary file outside the bucket, gets its metadata, is
// synced, and is renamed into place, so a crash leaves the old object or the new one. Several processes
// may share a directory; they order their renames with file locks.
//
// No symbolic link is followed, not even one that stays in its bucket, because it would give an object
// a second key that policies do not expect. Links and special files are not objects.
package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/dirindex"
)

// Errors that callers can tell apart with errors.Is. Their texts, with any detail, are fit for users.
var (
	ErrNoBucket     = errors.New("the specified bucket does not exist")
	ErrNotEmpty     = errors.New("the bucket you tried to delete is not empty")
	ErrNoKey        = errors.New("the specified key does not exist")
	ErrInvalidKey   = errors.New("the key cannot be stored as a file")
	ErrKeyTooLong   = errors.New("the key is longer than 1024 bytes")
	ErrClash        = errors.New("a name cannot be both a file and a folder")
	ErrPrecondition = errors.New("at least one of the pre-conditions you specified did not hold")
	ErrBadDigest    = errors.New("the checksum you specified did not match the calculated checksum")
	ErrTooLarge     = errors.New("the upload exceeds the maximum allowed size")
	ErrNoSpace      = errors.New("the disk that holds the buckets is nearly full; delete objects or add space")
	ErrNoUpload     = errors.New("the specified upload does not exist; it may have been aborted or completed")
	ErrInvalidPart  = errors.New("a part was not uploaded, or its ETag or checksum does not match")
	ErrPartOrder    = errors.New("the parts must be listed in ascending order")
	ErrPartTooSmall = errors.New("each part except the last must have at least 5 MiB")
	ErrUploadLimit  = errors.New("the bucket has 10000 multipart uploads in progress; complete or abort some")
)

// The store's own files. They are created on first use. No bucket's name begins with a dot.
const (
	tempDir    = ".s3/tmp"
	lockDir    = ".s3/locks"
	sidecarDir = ".s3/metadata"
	uploadDir  = ".s3/uploads"
)

// bucketName matches what delivery accepts, which is more than S3 does.
var bucketName = regexp.MustCompile(`^[\w-][\w.-]{0,254}$`)

// Store is a directory of buckets. It is safe for concurrent use.
type Store struct {
	root      *os.Root // for the store's own files
	top       folder   // the same directory, for reaching buckets
	index     *dirindex.Cache
	durable   durableFolders
	locks     [lockStripes]chan struct{}
	pipelines chan struct{} // a slot for each upload that may use large buffers
	listings  chan struct{} // a slot for each listing in progress

	// Tests replace these.
	statfs   func(fd int, st *unix.Statfs_t) error
	setxattr func(fd int, name string, value []byte, flags int) error
	sync     func(*os.File) error
	lookup   func(dir folder, name string) (*unix.Stat_t, error)
}

// Open opens an existing directory. It writes nothing.
func Open(dir string) (*Store, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	top, err := root.Open(".")
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	s := &Store{
		root: root, top: folder{top}, pipelines: make(chan struct{}, 8), listings: make(chan struct{}, 16),
		statfs: unix.Fstatfs, setxattr: unix.Fsetxattr, sync: (*os.File).Sync, lookup: folder.stat,
	}
	s.durable.open = map[folderEntry]folder{}
	s.index = dirindex.New(s.scratch)
	for i := range s.locks {
		s.locks[i] = make(chan struct{}, 1)
	}
	return s, nil
}

// Close releases the directory. No call may be in progress.
func (s *Store) Close() error {
	s.ReleaseIndexes()
	return errors.Join(s.top.Close(), s.root.Close())
}

// ReleaseIndexes is Close for a caller that cannot tell when the last call ends. The store stays usable,
// and holds only files that the garbage collector closes.
func (s *Store) ReleaseIndexes() {
	s.index.Close()
	s.durable.clear()
}

// IndexBuilds returns how many times a large folder has been scanned and sorted for a listing.
func (s *Store) IndexBuilds() uint64 { return s.index.Builds() }

// Entry is a bucket's directory.
type Entry struct {
	Name     string
	Modified time.Time
}

// Buckets returns the buckets that have a directory, in name order.
func (s *Store) Buckets() ([]Entry, error) {
	var all []Entry
	err := s.each(".", func(name string) error {
		if st, err := s.top.stat(name); err == nil && isDir(st) && bucketName.MatchString(name) {
			all = append(all, Entry{name, time.Unix(st.Mtim.Unix())})
		}
		return nil
	})
	sorting.Sort(all, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

// InUse reports whether a bucket of that name, in any letter case, has objects or multipart uploads.
// A link of that name counts too, because delivery follows it.
func (s *Store) InUse(name string) (used bool, err error) {
	err = s.each(".", func(entry string) error {
		if used || !strings.EqualFold(entry, name) {
			return nil
		}
		dir, err := s.top.child(entry)
		if err != nil {
			used = !errors.Is(err, unix.ENOENT)
			return ifAbsent(err, nil)
		}
		defer dir.Close()
		b := &Bucket{s, entry, dir}
		if used, err = b.hasObjects(dir, ""); used || err != nil {
			return err
		}
		return s.each(b.uploadPath(""), func(string) error { used = true; return nil })
	})
	return used, err
}

// Bucket is an open bucket. If the bucket is removed, writes fail even after another one has taken its
// name. It is safe for concurrent use.
type Bucket struct {
	store *Store
	name  string
	dir   folder
}

// Bucket opens a bucket, which the caller must close.
func (s *Store) Bucket(name string) (*Bucket, error) {
	if !bucketName.MatchString(name) {
		return nil, ErrNoBucket
	}
	dir, err := s.top.child(name)
	if err != nil {
		return nil, ifAbsent(err, ErrNoBucket)
	}
	return &Bucket{s, name, dir}, nil
}

// Close releases the bucket. Open objects stay readable.
func (b *Bucket) Close() error { return b.dir.Close() }

// CreateBucket makes a bucket's directory unless it exists. It first calls before, if that is not nil,
// and excludes Bucket.Remove meanwhile, so that a caller can keep its own record of buckets in step.
func (s *Store) CreateBucket(ctx context.Context, name string, before func() error) error {
	if !bucketName.MatchString(name) {
		return ErrNoBucket
	}
	return s.locked(ctx, name, func() error {
		if st, err := s.top.stat(name); err == nil && !isDir(st) {
			return fmt.Errorf("%w: a file or link has the bucket's name", ErrClash)
		}
		if before != nil {
			if err := before(); err != nil {
				return err
			}
		}
		dir, err := s.makeFolder(s.top, name)
		if err != nil {
			return err
		}
		return dir.Close()
	})
}

// Remove removes an empty bucket and its unfinished uploads. It then calls after, and excludes
// CreateBucket until that has returned.
func (b *Bucket) Remove(ctx context.Context, after func() error) error {
	s := b.store
	return b.locked(ctx, func() error {
		if err := b.removeHollow(s.top, b.name, ""); err != nil {
			return err
		}
		err := errors.Join(s.root.RemoveAll(uploadDir+"/"+b.name), s.syncPath(s.top, uploadDir), s.sync(s.top.File))
		if err != nil {
			return err
		}
		return after()
	})
}

// locked runs f under the bucket's lock, unless the bucket has been removed.
func (b *Bucket) locked(ctx context.Context, f func() error) error {
	return b.store.locked(ctx, b.name, func() error {
		if !b.store.top.holds(b.name, b.dir.File) {
			return ErrNoBucket
		}
		return f()
	})
}
