package metadata

import (
	"cmp"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// This file holds what the metadata keeps so that mistakes can be undone, and undo.go the commands that use it. See
// docs/internals/design/streams.md#undo.

// Kept is the part of a stream's settings that lets a deletion or a retention cut be undone.
type Kept struct {
	// Epoch rises with each change, and orders the commands that carry it to the data groups. It follows the clock, so
	// that it also rises after a recovery from an older copy of the metadata.
	Epoch int64

	// Hours, unless it is 0, and FloorMs are what the stream would have without its recent retention cuts. CutMs is
	// the time of the latest.
	Hours          uint32
	FloorMs, CutMs int64

	DeletedMs int64 // 0 unless the stream is deleted and kept
	Purging   bool  // it can no longer be undeleted
	// Interrupted is the operation that the deletion has replaced, if any. It continues after an undelete.
	Interrupted *Operation
}

func (f *codec) addedKept(tag byte, k *Kept) {
	present := uint32(min(k.Epoch, 1))
	if f.Added(tag, &present); present == 0 {
		return
	}
	f.Time(&k.Epoch)
	f.Uint32(&k.Hours)
	f.Time(&k.FloorMs)
	f.Time(&k.CutMs)
	f.Time(&k.DeletedMs)
	f.Bool(&k.Purging)
	interrupted := k.Interrupted != nil
	if f.Bool(&interrupted); interrupted {
		if f.Decoding {
			k.Interrupted = &Operation{}
		}
		k.Interrupted.fields(f)
	}
}

// StoredHorizonMs is like HorizonMs, but includes the records that a retention cut has hidden and that are kept.
func (s *Stream) StoredHorizonMs(nowMs int64) int64 {
	if k := &s.settings.Kept; k.Hours > 0 && !planted.On(planted.UndoForgetsShards) {
		return max(nowMs-int64(k.Hours)*msPerHour, k.FloorMs, s.CreatedMs)
	}
	return s.HorizonMs(nowMs)
}

// storedHours is the age at which the stream's records are removed.
func (s *Stream) storedHours() uint32 { return max(s.RetentionHours, s.settings.Kept.Hours) }

// keeps reports whether a deletion or a retention cut of s can be undone. Internal streams have no owner who could ask.
func (m *Machine) keeps(s *Stream) bool {
	return m.topology.undoPeriodMs > 0 && s.Status == Active && !stream.Hidden(s.Name)
}

// withKept returns a copy of a stream whose Kept has been changed and has a new epoch.
func (m *Machine) withKept(old *Stream, change func(*Kept)) *Stream {
	set := *old.settings
	change(&set.Kept)
	set.Kept.Epoch = max(set.Kept.Epoch+1, m.sys.timeMs)
	return m.configure(old, set)
}

// beforeRetention returns a copy of a stream whose retention is about to change.
func (m *Machine) beforeRetention(old *Stream, hours uint32) *Stream {
	switch kept := old.settings.Kept; {
	case hours < old.RetentionHours && m.keeps(old):
		return m.withKept(old, func(k *Kept) {
			if k.CutMs = m.sys.timeMs; k.Hours == 0 {
				k.Hours, k.FloorMs = old.RetentionHours, old.FloorMs
			}
		})
	case kept.Hours > 0 && hours > kept.Hours:
		return m.withKept(old, func(k *Kept) {
			if !old.copying() { // see retentionDone
				k.FloorMs = old.StoredHorizonMs(m.sys.timeMs)
			}
			k.Hours = hours
		})
	case kept.Hours > 0:
		return m.withKept(old, func(*Kept) {}) // the epoch orders this change too
	}
	return old.clone()
}

// setAside stores a deleted stream that has left m.streams. Its row has the status Deleting and no operation.
func (m *Machine) setAside(s *Stream) {
	s.Op = nil
	m.deleted[s.ID], m.deletedChanged = s, true
	m.batch.Set(key.MetaStream(s.ID), s.encode())
}

func (s *Stream) isSetAside() bool { return s.Status == Deleting && s.Op == nil }

func (m *Machine) publishDeleted() {
	if m.deletedChanged {
		all := slices.SortedFunc(maps.Values(m.deleted), func(a, b *Stream) int { return cmp.Compare(a.ID, b.ID) })
		m.view.deleted.Store(&all)
		m.deletedChanged = false
	}
}

// Deleted returns the deleted streams that are kept or are being purged, by ID. No other method finds them. The caller
// must not modify the result.
func (m *Machine) Deleted() []*Stream { return *m.view.deleted.Load() }

// StoredStream is StreamByID for the work of data groups, which also store the streams of Deleted.
func (m *Machine) StoredStream(id stream.StreamID) (*Stream, bool) {
	// The lock keeps a stream that is being deleted or undeleted from being missed in both places.
	m.view.moving.RLock()
	defer m.view.moving.RUnlock()
	if s, ok := m.StreamByID(id); ok {
		return s, true
	}
	all := m.Deleted()
	if i, ok := slices.BinarySearchFunc(all, id, func(s *Stream, id stream.StreamID) int { return cmp.Compare(s.ID, id) }); ok {
		return all[i], true
	}
	return nil, false
}

const undoRow = "undo"

// newUndoPeriodMs is the period of a cluster that is founded with format version 7 or later.
const newUndoPeriodMs = msPerDay

// UndoPeriodMs returns for how long deleted streams and the records behind a retention cut are kept.
func (t *Topology) UndoPeriodMs() int64 { return t.undoPeriodMs }

func (m *Machine) setUndoPeriodMs(ms int64) {
	m.topology = m.topology.clone()
	m.topology.undoPeriodMs = ms
	m.batch.Set(key.MetaState(undoRow), encode(func(f *codec) { f.Time(&ms) }))
}

func (m *Machine) restoreUndoPeriod(r storage.Reader) error {
	return readRow(r, key.MetaState(undoRow), undoRow, func(v []byte) error {
		return decode(v, "metadata undo row", func(f *codec) { f.Time(&m.topology.undoPeriodMs) })
	})
}
