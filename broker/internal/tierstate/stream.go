package tierstate

import (
	"math"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// EachEvictedOf calls each for the evicted objects of one stream, by class and position.
func EachEvictedOf(r storage.Reader, group uint32, id stream.StreamID, each func(Object)) error {
	return walk(r, group, evictedKey(group, id, 0, 0), evictedKey(group, id, math.MaxUint8, pastClass), func(c *cursor) {
		for ok := c.first(); ok; ok = c.next() {
			each(c.Object)
		}
	})
}

// DropStream gives up a stream's object of a local segment from which its blocks are being removed.
func (u *Update) DropStream(s SegmentID, id stream.StreamID) {
	if o, ok := u.get(Object{State: Stored, Segment: s, Stream: id}); ok {
		u.release(o)
	}
}
