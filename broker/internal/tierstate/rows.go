package tierstate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// The tables are prefixes of names in the group-state key space, so snapshots, backups and recovery
// carry them like the group's other small rows.
const (
	evictedTable = "tier/e" // by stream, class and last position
	garbageTable = "tier/g" // by due time
	uploadTable  = "tier/u" // by segment and stream
	totalsRow    = "tier/t"
)

var be = binary.BigEndian

func (o Object) key(group uint32) []byte {
	switch o.State {
	case Uploading, Stored:
		return be.AppendUint64(uploadPrefix(group, o.Segment), uint64(o.Stream))
	case Evicted:
		return evictedKey(group, o.Stream, o.Segment.Class, o.Last)
	}
	k := be.AppendUint64(be.AppendUint64(key.GroupState(group, garbageTable), uint64(o.DueMs)), uint64(o.Stream))
	return be.AppendUint64(be.AppendUint64(append(k, o.Segment.Class), o.Segment.Segment), o.Attempt)
}

func uploadPrefix(group uint32, s SegmentID) []byte {
	return be.AppendUint64(append(key.GroupState(group, uploadTable), s.Class), s.Segment)
}

func uploadBounds(group uint32, s SegmentID) (lo, hi []byte) {
	return uploadPrefix(group, s), uploadPrefix(group, SegmentID{s.Class, s.Segment + 1})
}

func evictedKey(group uint32, id stream.StreamID, class uint8, last stream.Position) []byte {
	return be.AppendUint64(append(be.AppendUint64(key.GroupState(group, evictedTable), uint64(id)), class), uint64(last))
}

func tableBounds(group uint32, table string) (lo, hi []byte) {
	lo, hi = key.GroupState(group, table), key.GroupState(group, table)
	hi[len(hi)-1]++
	return lo, hi
}

// ParseRow decodes a row of a group. ok is false if it is not the row of an object.
func ParseRow(group uint32, k, v []byte) (o Object, ok bool, err error) {
	if !bytes.HasPrefix(k, key.GroupState(group, "tier/")) || bytes.Equal(k, key.GroupState(group, totalsRow)) {
		return o, false, nil
	}
	if o, err = decodeObject(v); err == nil && !bytes.Equal(k, o.key(group)) {
		err = fmt.Errorf("the row of tiered object %s has the wrong key %x", o.Name(group), k)
	}
	return o, true, err
}

// Rehome returns the value that a row of a group has in a restored cluster with the identity owner.
// Only the rows of objects change. The caller must copy each evicted object to its new name.
func Rehome(group uint32, k, v []byte, owner [16]byte) ([]byte, error) {
	o, ok, err := ParseRow(group, k, v)
	if !ok || err != nil {
		return v, err
	}
	o.Owner = owner
	return o.encode(), nil
}

// Totals summarizes the objects of a group.
type Totals struct {
	Objects, Bytes int64 // Stored or Evicted
	EvictedBytes   int64
	Uploading      int64
	Garbage        int64 // including Abandoned
}

// count adds an object if sign is 1, and subtracts it if sign is -1.
func (t *Totals) count(o Object, sign int64) {
	switch o.State {
	case Uploading:
		t.Uploading += sign
	case Evicted:
		t.EvictedBytes += sign * o.Bytes
		fallthrough
	case Stored:
		t.Objects += sign
		t.Bytes += sign * o.Bytes
	default:
		t.Garbage += sign
	}
}

func (t Totals) encode() []byte {
	return appendUvarints([]byte{rowVersion}, uint64(t.Objects), uint64(t.Bytes), uint64(t.EvictedBytes), uint64(t.Uploading), uint64(t.Garbage))
}

func decodeTotals(v []byte) (Totals, error) {
	r := varint.NewReader(v)
	r.Require(r.Byte() == rowVersion)
	t := Totals{r.Int64(), r.Int64(), r.Int64(), r.Int64(), r.Int64()}
	if r.Failed() || r.Len() > 0 {
		return Totals{}, fmt.Errorf("the totals of tiered storage are malformed or of an unknown version: %.64x", v)
	}
	return t, nil
}

// ReadTotals returns a group's totals, which are zero if it has no objects.
func ReadTotals(r storage.Reader, group uint32) (Totals, error) {
	v, closer, err := r.Get(key.GroupState(group, totalsRow))
	if errors.Is(err, storage.ErrNotFound) {
		return Totals{}, nil
	}
	if err != nil {
		return Totals{}, err
	}
	t, err := decodeTotals(v)
	return t, errors.Join(err, closer.Close())
}
