package integrity

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// maxRefs limits the references of several files to 2 MiB. One file may have more.
const maxRefs = 128 << 10

// Files implements damage.Store.
func (s *Store) Files(ctx context.Context) (files []damage.File, err error) {
	live, err := s.cfg.Collector.LiveBytes(ctx)
	for _, n := range slices.Sorted(maps.Keys(live)) {
		files = append(files, damage.File{Number: n, LiveBytes: live[n]})
	}
	return files, s.cfg.Name(err)
}

// CheckFiles implements damage.Store. Neighboring files share the scans of their segments. It pins
// nothing: a value that is reclaimed meanwhile looks damaged, but no row refers to it any more.
//
// If a table of references is damaged, it checks the other values and then returns that error.
func (s *Store) CheckFiles(ctx context.Context, files []uint32, scrub damage.Scrub, damaged func(file uint32, key []byte) error) error {
	refs, count := map[uint32][]values.Ref{}, 0
	unreadable, err := s.eachRef(ctx, files, scrub.Group, func(_ []byte, ref values.Ref) {
		if count++; count <= maxRefs || len(files) == 1 {
			refs[ref.File] = append(refs[ref.File], ref)
		}
	})
	if err != nil {
		return err
	}
	if half := len(files) / 2; count > maxRefs && half > 0 {
		return cmp.Or(s.CheckFiles(ctx, files[:half], scrub, damaged), s.CheckFiles(ctx, files[half:], scrub, damaged))
	}
	if err := s.cfg.Sync(); err != nil { // the newest values may still be in the journal's buffers
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(refs)) {
		keys, err := s.damagedKeys(ctx, file, refs[file], scrub)
		for i := 0; i < len(keys) && err == nil; i++ {
			err = damaged(file, keys[i])
		}
		if err != nil {
			return err
		}
	}
	return unreadable
}

func (s *Store) damagedKeys(ctx context.Context, file uint32, refs []values.Ref, scrub damage.Scrub) (keys [][]byte, err error) {
	byOffset := func(a, b values.Ref) int { return cmp.Compare(a.Offset, b.Offset) }
	slices.SortFunc(refs, byOffset)
	bad, err := s.cfg.Files.Check(file, refs, scrub.Pace)
	if err != nil || len(bad) == 0 {
		return nil, err
	}
	_, err = s.eachRef(ctx, []uint32{file}, scrub.Group, func(k []byte, ref values.Ref) {
		if _, found := slices.BinarySearchFunc(bad, ref, byOffset); found {
			keys = append(keys, bytes.Clone(k))
		}
	})
	return keys, err
}

// eachRef calls each for the rows that refer to the files. unreadable is the first error in a table.
func (s *Store) eachRef(ctx context.Context, files []uint32, group uint32, each func(k []byte, ref values.Ref)) (unreadable, err error) {
	segments, err := s.cfg.Collector.Segments(ctx, files)
	if err != nil {
		return nil, s.cfg.Name(err)
	}
	for _, segment := range segments {
		if owner, _ := key.GroupOf(segment[:]); group != 0 && owner != group {
			continue
		}
		err := s.cfg.Collector.EachRef(ctx, segment, func(k []byte, ref values.Ref) {
			if slices.Contains(files, ref.File) {
				each(k, ref)
			}
		})
		if err != nil && !pebble.IsCorruptionError(err) {
			return nil, err
		}
		unreadable = cmp.Or(unreadable, s.cfg.Name(err))
	}
	return unreadable, nil
}
