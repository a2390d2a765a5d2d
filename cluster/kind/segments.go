package kind

import (
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// SegmentID names a segment within a group. Segments are numbered from 1 in each class.
type SegmentID struct {
	Class   uint8
	Segment uint64
}

// Segment describes a segment. Two closed segments of a group with equal
// descriptions hold the same rows, except for rows that were deleted in between.
type Segment struct {
	SegmentID

	FirstPosition, LastPosition   stream.Position
	FirstArrivalMs, LastArrivalMs int64
	Bytes, Blocks                 uint64 // ever stored in it
	Closed                        bool   // no rows are added any more
	// Incremental is set if a backup may extend an earlier copy with the rows after its last position.
	Incremental bool
}

// Segments gives backup and restore access to the bulk rows of a kind, one segment
// at a time. Its methods are safe for concurrent use.
type Segments interface {
	// List returns up to limit segments that follow after, by class and number.
	List(snapshot storage.Reader, group uint32, after SegmentID, limit int) ([]Segment, error)
	// Rows calls each for the applied rows of a segment, in key order, starting at from.
	// It skips the rows at positions up to after.
	Rows(snapshot storage.Reader, group uint32, id SegmentID, after stream.Position, from []byte, each func(k, v []byte) error) error
	// Filter returns a function that a restore calls for each row of a segment, in
	// key order. The function returns false for a row that was deleted after an
	// earlier backup copied the segment, and an error that matches ErrBadRow for a
	// corrupt one. state holds the group's other rows.
	Filter(state storage.Reader, group uint32, id SegmentID) func(k, v []byte) (keep bool, err error)
	// Locate describes the segment that contains k, and returns the first key after
	// it. An inspection continues there when it cannot read the rest of the segment.
	Locate(k []byte) (name string, end []byte, ok bool)
}

// Objects gives backup and restore access to the data that a group has only in tiered storage.
type Objects interface {
	// List calls each for every such object and the key of the row that refers to it, in key
	// order, starting at from.
	List(snapshot storage.Reader, group uint32, from []byte, each func(k []byte, ref tier.Ref) error) error
	// Rehome returns the value that a row outside segments has in a restored cluster, whose
	// objects are named after owner.
	Rehome(group uint32, k, v []byte, owner [16]byte) ([]byte, error)
}
