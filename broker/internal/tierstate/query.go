package tierstate

import (
	"errors"
	"math"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// cursor iterates over rows of objects. Its first error ends the iteration.
type cursor struct {
	Object // under the iterator
	it     *storage.Iter
	group  uint32
	err    error
}

// walk calls f with a cursor over the keys in [lo, hi).
func walk(r storage.Reader, group uint32, lo, hi []byte, f func(*cursor)) error {
	it, err := r.NewIter(lo, hi)
	if err != nil {
		return err
	}
	c := cursor{it: it, group: group}
	f(&c)
	return errors.Join(c.err, it.Close())
}

func (c *cursor) load(valid bool) bool {
	switch {
	case c.err != nil:
	case valid:
		c.Object, c.err = decodeObject(c.it.Value())
	default:
		c.err = c.it.Error()
	}
	return valid && c.err == nil
}

func (c *cursor) first() bool { return c.load(c.it.First()) }
func (c *cursor) next() bool  { return c.load(c.it.Next()) }

// seek moves to the first evicted object of a stream and class that ends at or after p, or else to
// the first object of a later class or stream.
func (c *cursor) seek(id stream.StreamID, class uint8, p stream.Position) bool {
	return c.load(c.it.SeekGE(evictedKey(c.group, id, class, p)))
}

// pastClass is greater than every position.
const pastClass = stream.Position(math.MaxUint64)

// EachEvicted calls each for a group's evicted objects in the order of their keys, until it returns
// an error. It begins after the object after, or with the first if after is nil.
func EachEvicted(r storage.Reader, group uint32, after *Object, each func(Object) error) error {
	lo, hi := tableBounds(group, evictedTable)
	if after != nil {
		lo = evictedKey(group, after.Stream, after.Segment.Class, after.Last+1)
	}
	return walk(r, group, lo, hi, func(c *cursor) {
		for ok := c.first(); ok; ok = c.next() {
			c.err = each(c.Object)
		}
	})
}

// Uploads returns the objects of a segment that the replicas still have.
func Uploads(r storage.Reader, group uint32, s SegmentID) (found []Object, err error) {
	lo, hi := uploadBounds(group, s)
	err = walk(r, group, lo, hi, func(c *cursor) {
		for ok := c.first(); ok; ok = c.next() {
			found = append(found, c.Object)
		}
	})
	return found, err
}

// Horizons holds, for each stream with a live shard in the group, the arrival time before which its
// records have expired.
type Horizons map[stream.StreamID]int64

// Add takes the horizon of one live shard into account.
func (h Horizons) Add(id stream.StreamID, ms int64) {
	if old, ok := h[id]; !ok || ms < old {
		h[id] = ms
	}
}

func (h Horizons) expired(o Object) bool {
	ms, live := h[o.Stream]
	return !live || o.LastArrivalMs < ms
}

// Unwanted returns up to MaxObjects objects of local segments that are still Uploading, or whose
// stream has been deleted.
func Unwanted(r storage.Reader, group uint32, h Horizons) (found []Object, err error) {
	lo, hi := tableBounds(group, uploadTable)
	err = walk(r, group, lo, hi, func(c *cursor) {
		for ok := c.first(); ok && len(found) < MaxObjects; ok = c.next() {
			if _, live := h[c.Stream]; !live || c.State == Uploading {
				found = append(found, c.Object)
			}
		}
	})
	return found, err
}

// Expired returns up to MaxObjects evicted objects that have expired or whose stream has been
// deleted. Of the objects that stay, it reads only the oldest of each stream and class.
func Expired(r storage.Reader, group uint32, h Horizons) (found []Object, err error) {
	lo, hi := tableBounds(group, evictedTable)
	err = walk(r, group, lo, hi, func(c *cursor) {
		for ok := c.first(); ok && len(found) < MaxObjects; {
			if h.expired(c.Object) {
				found = append(found, c.Object)
				ok = c.next()
			} else {
				ok = c.seek(c.Stream, c.Segment.Class, pastClass)
			}
		}
	})
	return found, err
}

// Due returns up to MaxObjects objects that should be deleted from the object store at nowMs.
func Due(r storage.Reader, group uint32, nowMs int64) (found []Object, err error) {
	lo, hi := tableBounds(group, garbageTable)
	err = walk(r, group, lo, hi, func(c *cursor) {
		for ok := c.first(); ok && len(found) < MaxObjects && c.DueMs <= nowMs; ok = c.next() {
			found = append(found, c.Object)
		}
	})
	return found, err
}

// Range selects a shard's records at positions From to Last that arrived at or after FloorMs.
type Range struct {
	Shard      stream.ShardID
	From, Last stream.Position
	FloorMs    int64
}

// Find returns, for each class, the first evicted object that may hold records of q. The objects of
// one class follow each other, but those of different classes overlap after a change of retention.
func Find(r storage.Reader, group uint32, q Range) (found []Object, err error) {
	id := q.Shard.Stream
	err = walk(r, group, evictedKey(group, id, 0, 0), evictedKey(group, id, math.MaxUint8, pastClass), func(c *cursor) {
		for ok := c.first(); ok; {
			class := c.Segment.Class
			if c.find(class, q) {
				found = append(found, c.Object)
			}
			ok = c.seek(id, class, pastClass)
		}
	})
	return found, err
}

func (c *cursor) find(class uint8, q Range) bool {
	inRange := func(ok bool) bool { return ok && c.Segment.Class == class && c.First <= q.Last }
	seek := func(p stream.Position) bool { return inRange(c.seek(q.Shard.Stream, class, p)) }
	ok := seek(q.From)
	if ok && c.LastArrivalMs < q.FloorMs {
		// Arrival times grow with positions, so bisect. Objects that end before lo are too old.
		lo, hi := c.Last+1, q.Last+1
		for lo < hi {
			if mid := lo + (hi-lo)/2; seek(mid) && c.LastArrivalMs < q.FloorMs {
				lo = c.Last + 1
			} else {
				hi = mid
			}
		}
		ok = seek(lo)
	}
	for ok && (c.Lost() || !c.Shards.MayHave(q.Shard.Index)) {
		ok = inRange(c.next())
	}
	return ok
}
