package shardlog

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Held is a group as it was when a snapshot of the store was taken, in parts: the
// small rows, and the blocks of each segment. Several goroutines may read it.
type Held struct {
	from  storage.Reader
	group uint32
	state groupState
}

// Hold begins to read a group out of a snapshot.
func Hold(from storage.Reader, group uint32) (*Held, error) {
	h := &Held{from: from, group: group, state: groupState{next: 1}}
	v, ok, err := get(from, key.GroupState(group, groupRow))
	if err == nil && ok {
		h.state, err = decodeGroup(v)
	}
	if err != nil {
		return nil, fmt.Errorf("hold group %d: %w", group, err)
	}
	return h, nil
}

// Closed tells whether a segment takes no more blocks.
func (h *Held) Closed(id SegmentID) bool {
	return id.Class < classes && id.Segment < h.state.current[id.Class]
}

// Applied reports whether the entry that gave a position has been applied.
func (h *Held) Applied(p stream.Position) bool { return p < h.state.next }

// Segments lists at most limit segments behind one, by class and number.
func (h *Held) Segments(after SegmentID, limit int) ([]SegmentInfo, error) {
	_, hi := key.AllSegmentsBounds(h.group)
	var out []SegmentInfo
	err := scan(h.from, key.Segment(h.group, after.Class, after.Segment+1), hi, func(k, v []byte) error {
		_, class, number, err := key.ParseSegment(k)
		if err != nil {
			return err
		}
		info, err := runindex.DecodeSegment(SegmentID{Class: class, Segment: number}, v)
		if err != nil {
			return err
		}
		if out = append(out, info); len(out) == limit {
			return errEnough
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, fmt.Errorf("segments of group %d: %w", h.group, err)
	}
	return out, nil
}

// Rows tells rows from a key on, in order: the blocks of a segment, or, if its
// number is 0, all rows but blocks. An error of each ends it, and is returned.
func (h *Held) Rows(of SegmentID, from []byte, each func(k, v []byte) error) error {
	if of.Segment != 0 {
		return h.RowsAfter(of, 0, from, each)
	}
	for _, s := range smallSpans(h.group) {
		if bytes.Compare(from, s.Hi) >= 0 {
			continue
		}
		lo := s.Lo
		if bytes.Compare(from, lo) > 0 {
			lo = from
		}
		if err := scan(h.from, lo, s.Hi, each); err != nil {
			return err
		}
	}
	return nil
}

// Incremental reports whether a backup may copy a segment in increments. Older layouts are copied
// whole, so that the release that wrote them can restore the backup.
func (h *Held) Incremental(id SegmentID) bool { return isIndexed(id.Class) }

// RowsAfter is Rows for the rows of a segment that begin after a position. It does not read the
// values of the others.
func (h *Held) RowsAfter(of SegmentID, after stream.Position, from []byte, each func(k, v []byte) error) (err error) {
	lo, hi := key.SegmentBounds(h.group, of.Class, of.Segment)
	it, err := h.from.NewIter(lo, hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if bytes.Compare(from, lo) < 0 {
		from = lo
	}
	for ok := it.SeekGE(from); ok; ok = it.Next() {
		b, err := key.ParseBlock(it.Key())
		if err != nil {
			return err
		}
		if b.First <= after || b.First >= h.state.next { // entries that are not applied have blocks too
			continue
		}
		v, err := it.ValueAndErr()
		if err == nil {
			err = each(it.Key(), v)
		}
		if err != nil {
			return err
		}
	}
	return it.Error()
}

func smallSpans(group uint32) []storage.Span {
	all := (&Machine{group: group}).Spans()
	return all[:len(all)-1]
}

// Restored is the row of a group as it stands after a restore: positions go on from
// the one that RaiseTo tells, so that no number that was given after the backup is
// given again. So do the epochs of leases. Other rows stay as they are.
//
// It remains for programs written against the first release. A restore applies Raise instead.
func Restored(group uint32, k, v []byte, from stream.Position) ([]byte, error) {
	if bytes.Equal(k, key.GroupState(group, numbersRow)) {
		last, err := decodeNumbers(v)
		return encodeNumbers(max(last, uint64(from))), err
	}
	if !bytes.Equal(k, key.GroupState(group, groupRow)) {
		return v, nil
	}
	s, err := decodeGroup(v)
	if err != nil {
		return nil, err
	}
	if s.next >= from {
		return nil, fmt.Errorf("cannot continue from position %d: position %d was already assigned", from, s.next-1)
	}
	s.next = from
	return s.encode(), nil
}

// Unused is the row of a group that had none, since nothing was put into it before the
// backup. Restored makes of it what the others go on with.
//
// It remains for programs written against the first release. A restore applies Raise instead.
func Unused(group uint32) (k, v []byte) {
	return key.GroupState(group, groupRow), groupState{next: 1, segmentBytes: defaultSegmentBytes}.encode()
}

// HasShard tells whether a segment has blocks of a shard, as the small rows in a store say.
func HasShard(from storage.Reader, group uint32, of SegmentID, shard stream.ShardID) (bool, error) {
	_, ok, err := get(from, key.SegmentShard(group, of.Class, of.Segment, shard))
	return ok, err
}

// NextPosition reads the next position out of a group's row; ok is false for
// other rows.
//
// It remains for programs written against the first release. A restore applies Raise instead.
func NextPosition(group uint32, k, v []byte) (next stream.Position, ok bool, err error) {
	if !bytes.Equal(k, key.GroupState(group, groupRow)) {
		return 0, false, nil
	}
	s, err := decodeGroup(v)
	return s.next, err == nil, err
}
