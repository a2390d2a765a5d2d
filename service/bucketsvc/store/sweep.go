package store

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"time"
)

const (
	// uploadExpiry is how long a multipart upload is kept after its last part.
	uploadExpiry = 7 * 24 * time.Hour
	// orphanAge is how old a file without an owner must be, so that no write is about to adopt it.
	orphanAge = time.Hour
)

// Sweep removes the temporary files of processes that have died, and multipart uploads that have been
// idle for seven days. It is safe while other processes use the directory.
func (s *Store) Sweep(ctx context.Context, now time.Time) error {
	return errors.Join(
		s.sweep(ctx, tempDir, 1, s.sweepTemp),
		s.sweep(ctx, uploadDir, 2, func(path string) error {
			_, err := s.root.Stat(path + "/" + manifestName)
			if s.olderThan(path, now.Add(-uploadExpiry)) || absent(err) && s.olderThan(path, now.Add(-orphanAge)) {
				return s.root.RemoveAll(path)
			}
			return nil
		}),
	)
}

// SweepSidecars removes the metadata files of objects that other programs have replaced or deleted. On
// a file system without extended attributes, it reads one file for each uploaded object.
func (s *Store) SweepSidecars(ctx context.Context, now time.Time) error {
	return s.sweep(ctx, sidecarDir, 2, func(path string) error {
		var r record
		data, err := s.root.ReadFile(path)
		if err != nil || json.Unmarshal(data, &r) != nil || r.Version != formatVersion {
			return err
		}
		bucket, _, _ := strings.Cut(r.Path, "/")
		return s.locked(ctx, bucket, func() error {
			if used, err := s.describesObject(&r); used || err != nil || !s.olderThan(path, now.Add(-orphanAge)) {
				return err
			}
			return s.root.Remove(path)
		})
	})
}

// sweep calls f with each path that is depth levels below dir. It continues after an error, and returns the last.
func (s *Store) sweep(ctx context.Context, dir string, depth int, f func(path string) error) (last error) {
	if depth == 0 {
		return ifAbsent(f(dir), nil)
	}
	err := s.each(dir, func(name string) error {
		if err := s.sweep(ctx, dir+"/"+name, depth-1, f); err != nil {
			last = err
		}
		return ctx.Err()
	})
	return errors.Join(err, last)
}

func (s *Store) sweepTemp(path string) error {
	f, err := s.root.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if abandoned, err := tryLock(f); !abandoned {
		return err
	}
	return s.root.Remove(path)
}

func (s *Store) olderThan(path string, t time.Time) bool {
	st, err := s.root.Stat(path)
	return err == nil && st.ModTime().Before(t)
}

func (s *Store) describesObject(r *record) (bool, error) {
	name, key, _ := strings.Cut(r.Path, "/")
	var o *Object
	b, err := s.Bucket(name)
	if err == nil {
		o, err = b.Open(key)
		o.Close()
		b.Close()
	}
	if errors.Is(err, ErrNoBucket) || errors.Is(err, ErrNoKey) {
		return false, nil
	}
	return err == nil && stamp(o.stat) == r.Stamp, err
}
