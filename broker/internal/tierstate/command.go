package tierstate

import (
	"github.com/runnel-io/runnel/internal/lib/varint"
)

// Op is what a Command does. The numbers are stored.
type Op uint8

// The operations. Close and Evict concern Command.Segment, and the others Command.Objects.
const (
	Close   Op = 1 // end the current segment of a class before it is full
	Begin   Op = 2 // announce uploads of a closed segment
	Commit  Op = 3 // record that announced uploads have been verified
	Evict   Op = 4 // remove a segment from the replicas, if stored objects have all its live shards
	Discard Op = 5 // give up objects of segments that the replicas still have
	Expire  Op = 6 // give up evicted objects that have expired by NowMs, or whose stream was deleted
	Forget  Op = 7 // record that objects have been deleted
	Lose    Op = 8 // let readers pass over evicted objects that are lost; needs format version 6
)

// MaxObjects is how many objects a leader puts into one command.
const MaxObjects = 128

// Command changes the state of tiered storage. It names each object in the state in which the leader
// saw it, and is refused for an object that has changed since.
type Command struct {
	Op      Op
	Segment SegmentID
	NowMs   int64 // for Expire: the leader's time, or 0 if it does not trust its clock
	Objects []Object
}

// Append appends the encoded command to dst.
func (c Command) Append(dst []byte) []byte {
	dst = appendUvarints(c.Segment.append(append(dst, byte(c.Op))), uint64(c.NowMs), uint64(len(c.Objects)))
	for _, o := range c.Objects {
		dst = o.append(dst)
	}
	return dst
}

// ReadCommand decodes what Append wrote. Malformed input fails r.
func ReadCommand(r *varint.Reader) Command {
	c := Command{Op: Op(r.Byte()), Segment: readSegment(r), NowMs: r.Int64()}
	r.Require(c.Op >= Close && c.Op <= Lose)
	for range r.Count(minObjectBytes) {
		c.Objects = append(c.Objects, readObject(r))
	}
	return c
}
