package metadata

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// DataKey is a key that records of a stream are, or were, encrypted with. It is
// wrapped: the metadata has no secret of it.
type DataKey struct {
	Number  uint32 // from 1, in the order in which they came; none is given twice
	SinceMs int64
	Wrapped []byte
}

// DataKey finds a data key by its number.
func (s *Settings) DataKey(number uint32) (DataKey, bool) {
	i, found := slices.BinarySearchFunc(s.DataKeys, number, func(k DataKey, n uint32) int { return int(int64(k.Number) - int64(n)) })
	if !found {
		return DataKey{}, false
	}
	return s.DataKeys[i], true
}

// NewestKey is the data key that new records are encrypted with. There is none unless
// the stream is encrypted.
func (s *Settings) NewestKey() (DataKey, bool) {
	if s.KeyID == "" || len(s.DataKeys) == 0 {
		return DataKey{}, false
	}
	return s.DataKeys[len(s.DataKeys)-1], true
}

// RenewDataKey replaces the newest data key of an encrypted stream, if that is the one
// of this number.
type RenewDataKey struct {
	Stream  stream.StreamID
	Number  uint32
	Wrapped []byte
}

// Bound implements Setting: it takes effect at once.
func (c *RenewDataKey) Bound(int64, Limits) {}

func (c *RenewDataKey) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.Number)
	f.Blob(&c.Wrapped)
}

func (m *Machine) renewDataKey(c *RenewDataKey) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok {
		return nil // deleted meanwhile
	}
	if newest, ok := old.settings.NewestKey(); !ok || newest.Number != c.Number {
		return nil
	}
	set := *old.settings
	set.DataKeys = m.withDataKey(old, c.Wrapped)
	m.put(old, m.configure(old, set))
	return nil
}

// Sealing tells the number of the newest data key, and whether new records may come
// plain: the stream is not encrypted, or about not to be.
func (s *Stream) Sealing() (keyNumber uint32, plain bool) {
	if keys := s.settings.DataKeys; len(keys) > 0 {
		keyNumber = keys[len(keys)-1].Number
	}
	return keyNumber, s.settings.KeyID == "" || s.Op != nil && s.Op.Kind == OpUnseal
}

// Sealed says that the data groups know the stream's sealing, with this number of the
// newest data key.
type Sealed struct {
	Stream stream.StreamID
	Number uint32
}

func (c *Sealed) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.Number)
}

func (m *Machine) sealed(c *Sealed) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || old.Op == nil || old.Op.Kind != OpSeal && old.Op.Kind != OpUnseal || old.Op.Step != StepData {
		return errStale("sealing", c.Stream)
	}
	number, plain := old.Sealing()
	if number != c.Number {
		return errStale("sealing", c.Stream)
	}
	s, op := old.clone(), *old.Op
	if plain {
		set := *old.settings
		set.KeyID = ""
		s = m.configure(old, set)
	}
	s.Op = &op
	m.endOrWait(s)
	m.put(old, s)
	return nil
}

// lateMs is how long after a data key was replaced a leader that has not heard of it may
// still encrypt records with the old one.
const lateMs = 7 * msPerDay

// maxDataKeys bounds how many data keys a stream has, when its encryption is started: its
// settings are one row. It is one start a day for the longest retention, and more than twice that.
const maxDataKeys = 1000

// withDataKey are the data keys of a stream with a new one, and without those whose every
// record has expired.
func (m *Machine) withDataKey(s *Stream, wrapped []byte) []DataKey {
	keys, now := s.settings.DataKeys, m.sys.timeMs
	next := uint32(1)
	if len(keys) > 0 {
		next = keys[len(keys)-1].Number + 1
	}
	for len(keys) > 1 && keys[1].SinceMs+lateMs+int64(s.storedHours())*msPerHour < now {
		keys = keys[1:]
	}
	return append(slices.Clone(keys), DataKey{Number: next, SinceMs: now, Wrapped: wrapped})
}

func (f *codec) dataKeys(v *[]DataKey) {
	var previous uint32
	list(f, v, 3, func(k *DataKey) {
		f.Uint32(&k.Number)
		f.Time(&k.SinceMs)
		f.Blob(&k.Wrapped)
		f.Require(k.Number > previous)
		previous = k.Number
	})
}
