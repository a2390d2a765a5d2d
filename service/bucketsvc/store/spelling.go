package store

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/dirindex"
)

// errSpelling is an ErrClash with a text of its own.
var errSpelling error = spellingError{}

type spellingError struct{}

func (spellingError) Error() string { return "the file system of the buckets ignores letter case" }
func (spellingError) Unwrap() error { return ErrClash }

// mayIgnoreCase reports whether the file system may ignore letter case, as that of macOS does by
// default. It probes with a bucket's name, and so writes nothing. A wrong true only costs time.
func (s *Store) mayIgnoreCase(bucket string) bool {
	other := strings.ToUpper(bucket)
	if other == bucket {
		other = strings.ToLower(bucket)
	}
	_, err := s.lookup(s.top, other)
	return err == nil
}

// checkKey is CheckKey, but also returns errSpelling if the file system would take a segment of key
// for a file or folder with another name. The key would then read or replace another key's object.
func (b *Bucket) checkKey(key string) error {
	if err := CheckKey(key); err != nil || !b.store.mayIgnoreCase(b.name) {
		return err
	}
	parent, name := split(key)
	dir, err := b.dir.walkWith(parent, func(dir folder, name string) (folder, error) {
		if err := b.store.checkSpelling(dir, name); err != nil {
			return folder{}, err
		}
		return dir.child(name)
	})
	if err != nil {
		return ifAbsent(err, nil)
	}
	defer dir.Close()
	return b.store.checkSpelling(dir, name)
}

// checkSpelling returns errSpelling if name leads to an entry of dir that has another name. It compares
// bytes, so it needs no knowledge of how the file system folds case or normalizes Unicode.
func (s *Store) checkSpelling(dir folder, name string) error {
	for {
		before, err := s.lookup(dir, name)
		if err != nil {
			return ifAbsent(err, nil)
		}
		if found, err := hasEntry(dir, name); found || err != nil {
			return err
		}
		// A scan can miss an entry that is replaced or removed meanwhile.
		if after, err := s.lookup(dir, name); err == nil && after.Ino == before.Ino {
			if found, err := hasEntry(dir, name); found || err != nil { // the inode number may have been reused
				return err
			}
			return fmt.Errorf("%w: %q exists with another spelling; use that spelling or another key", errSpelling, name)
		}
	}
}

func hasEntry(dir folder, name string) (found bool, err error) {
	own, err := dir.child(".") // a scan moves the offset, and dir may be shared
	if err != nil {
		return false, err
	}
	defer own.Close()
	for entry, err := range dirindex.Scan(own.File) {
		if err != nil || strings.TrimSuffix(entry, "/") == name {
			return err == nil, err
		}
	}
	return false, nil
}
