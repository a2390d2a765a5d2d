package integrity

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/runnel-io/runnel/internal/core/damage"
)

// version is the newest entry that one table has for a key.
type version struct {
	key, stored []byte
	deleted     bool
}

// Hidden implements damage.Store.
func (s *Store) Hidden(lo, hi []byte) (k, value []byte, err error) {
	if c, ok, err := s.Probe(lo); err == nil && ok && c.Err == nil { // the row is newer than the damaged table
		return lo, c.Value, nil
	}
	if !s.cfg.Readers.Enter() {
		return nil, nil, errClosed
	}
	defer s.cfg.Readers.Leave()
	defer s.cfg.Collector.Pin().Release()
	for value == nil {
		versions, err := s.firstVersions(lo, hi)
		if err != nil || len(versions) == 0 {
			return nil, nil, err
		}
		if value, err = s.soleValue(versions); err != nil {
			return nil, nil, err
		}
		k = versions[0].key
		lo = slices.Concat(k, []byte{0})
	}
	return k, value, nil
}

// soleValue returns the intact value of a key, or nil if there is none or its versions disagree.
func (s *Store) soleValue(versions []version) (value []byte, err error) {
	for _, v := range versions {
		if v.deleted {
			return nil, nil
		}
		switch c, err := s.copyOf(v.key, v.stored); {
		case err != nil:
			return nil, err
		case c.Err != nil: // the value may have moved to another file
		case value != nil && !bytes.Equal(value, c.Value):
			return nil, nil
		default:
			value = c.Value
		}
	}
	return value, nil
}

// firstVersions reads each table by itself, and returns the versions of the least readable key of [lo, hi).
func (s *Store) firstVersions(lo, hi []byte) (found []version, err error) {
	// An open iterator keeps Pebble from deleting the files of the tables that are listed next. A table that
	// is newer still, and already gone, fails the call.
	pin, err := dbOf(s).NewIter(nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = pin.Close() }() // it was not used
	tables, err := s.Tables()
	for _, t := range tables {
		from, to := max(string(lo), string(t.Lo)), min(string(hi), string(t.Hi))
		if from >= to {
			continue
		}
		v, err := s.firstIn(t, []byte(from), []byte(to))
		switch {
		case err != nil && !errors.Is(err, damage.ErrTable):
			return nil, err
		case err != nil || v.key == nil:
		case len(found) == 0 || bytes.Compare(v.key, found[0].key) < 0:
			found = []version{v}
		case bytes.Equal(v.key, found[0].key):
			found = append(found, v)
		}
	}
	return found, err
}

func (s *Store) firstIn(t damage.Table, lo, hi []byte) (v version, err error) {
	var read bool
	err = readTable(s, t, nil, func(r *sstable.Reader) error {
		it, err := r.NewIter(sstable.NoTransforms, lo, hi, sstable.AssertNoBlobHandles)
		if err != nil {
			return err
		}
		defer func() { _ = it.Close() }() // returns the same error as Error
		if row := it.SeekGE(lo, 0); row != nil {
			stored, _, err := row.Value(nil)
			if err != nil {
				return err
			}
			v = version{bytes.Clone(row.K.UserKey), bytes.Clone(stored), row.Kind() != pebble.InternalKeyKindSet && row.Kind() != pebble.InternalKeyKindSetWithDelete}
		}
		read = it.Error() == nil
		return it.Error()
	})
	if err == nil && !read {
		err = errors.New("a compaction has removed a table during the search for hidden rows")
	}
	return v, err
}
