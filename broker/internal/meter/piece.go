package meter

import (
	"errors"

	"github.com/runnel-io/runnel/broker/internal/holders"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// piece is one stream's part of one segment, on the local disk or as a tiered object.
type piece struct {
	segment         shardlog.SegmentID
	firstMs, lastMs int64           // bounds of its arrival times
	last            stream.Position // up to which its rows are counted
	bytes           int64
	saved           int64 // by compression
	// divisible means that its rows are local packs, whose keys are in the order of arrival. Any
	// other piece counts in full until its last record expires.
	divisible bool

	horizonMs int64           // at which the next two fields were found
	expired   int64           // the part of bytes
	from      stream.Position // rows before it have expired
}

func (p *piece) retained() int64 { return p.bytes - p.expired }

// retainedSavings assumes that the piece's expired rows were compressed as well as the others.
func (p *piece) retainedSavings() int64 {
	if p.expired == 0 {
		return p.saved
	}
	return int64(float64(p.saved) * float64(p.retained()) / float64(p.bytes))
}

// grow counts the rows that the segment has gained.
func (p *piece) grow(r rows, seg shardlog.SegmentInfo) error {
	var added int64
	if err := r.each(p.segment, p.last+1, seg.LastPosition, func(_ stream.Position, bytes int64) bool {
		added += bytes
		return true
	}); err != nil {
		return err
	}
	if added > 0 {
		// This may include packs after seg.LastPosition, whose bytes the next call counts.
		saved, err := holders.SavedBytes(r.store, nil, r.packKey(p.segment, 0))
		if err != nil {
			return err
		}
		p.saved = saved
	}
	p.bytes += added
	p.last, p.lastMs, p.divisible = seg.LastPosition, seg.LastArrivalMs, packed(p.segment)
	return nil
}

func (p *piece) expireWhole(horizonMs int64) {
	p.horizonMs, p.expired, p.from = horizonMs, 0, 0
	if p.lastMs < horizonMs {
		p.expired, p.from = p.bytes, p.last+1
	}
}

// expire finds the bytes that arrived before horizonMs.
func (p *piece) expire(r rows, horizonMs int64) error {
	switch {
	case !p.divisible || horizonMs <= p.firstMs || horizonMs > p.lastMs:
		p.expireWhole(horizonMs)
		return nil
	case horizonMs == p.horizonMs:
		return nil
	case horizonMs < p.horizonMs: // the clock was corrected
		p.expired, p.from = 0, 0
	}
	from, err := r.firstSince(p.segment, p.from, p.last, horizonMs)
	if err != nil {
		return err
	}
	expired := p.expired
	err = r.each(p.segment, p.from, from-1, func(_ stream.Position, bytes int64) bool {
		expired += bytes
		return true
	})
	if err == nil {
		p.horizonMs, p.expired, p.from = horizonMs, expired, from
	}
	return err
}

// rows reads the block rows of one stream.
type rows struct {
	store  storage.Reader
	group  uint32
	stream stream.StreamID
}

func packed(id shardlog.SegmentID) bool { return shardlog.Retention(id.Class) != id.Class }

func (r rows) packKey(id shardlog.SegmentID, at stream.Position) key.BlockKey {
	return key.BlockKey{Group: r.group, Class: id.Class, Segment: id.Segment, Shard: key.Packs(r.stream), First: at}
}

// each calls f for the rows of a segment at positions first to last, until it returns false. It
// reads no records from the journal.
func (r rows) each(id shardlog.SegmentID, first, last stream.Position, f func(at stream.Position, bytes int64) bool) error {
	if first > last {
		return nil
	}
	lo := r.packKey(id, first)
	if !packed(id) {
		lo.Shard.Index = 0
	}
	it, err := r.store.NewIter(lo.Append(nil), r.packKey(id, last+1).Append(nil))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		var k key.BlockKey
		if k, err = key.ParseBlock(it.Key()); err != nil || k.First >= first && k.First <= last && !f(k.First, int64(it.ValueLen())) {
			break
		}
	}
	return errors.Join(err, it.Error(), it.Close())
}

// next returns the position of a row between first and last, or 0. Among packs it is the lowest.
func (r rows) next(id shardlog.SegmentID, first, last stream.Position) (found stream.Position, err error) {
	err = r.each(id, first, last, func(at stream.Position, _ int64) bool {
		found = at
		return false
	})
	return found, err
}

func (r rows) exist(id shardlog.SegmentID) (bool, error) {
	at, err := r.next(id, 1, stream.MaxPosition)
	return at != 0, err
}

// firstSince returns the position that separates the packs that arrived before ms from the others.
// An unreadable pack counts as retained.
func (r rows) firstSince(id shardlog.SegmentID, first, last stream.Position, ms int64) (stream.Position, error) {
	lo, hi := max(first, 1), last+1
	for probe := lo; lo < hi; probe = lo + (hi-lo)/2 { // on a quiet stream it is still the first
		at, err := r.next(id, probe, hi-1)
		if err != nil {
			return 0, err
		}
		if at != 0 && r.arrivalMs(id, at, ms) < ms {
			lo = at + 1
		} else {
			hi = probe
		}
	}
	return lo, nil
}

// arrivalMs returns the verified arrival time of a pack, or fallbackMs if the pack is corrupt or has
// just been removed. One bad block must not stop a cap from working.
func (r rows) arrivalMs(id shardlog.SegmentID, at stream.Position, fallbackMs int64) int64 {
	value, closer, err := r.store.Get(r.packKey(id, at).Append(nil))
	if err != nil {
		return fallbackMs
	}
	defer closer.Close()
	pack, err := stream.ParsePack(value)
	if err != nil {
		return fallbackMs
	}
	block, err := pack.Block(0)
	if err != nil {
		return fallbackMs
	}
	return block.Header().ArrivedMs
}
