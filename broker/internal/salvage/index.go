package salvage

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Block is a block that a shard's index refers to. In the layouts before format version 5, Size is 0, and
// First and Last are only bounds.
type Block struct {
	replay.Location
	Shard stream.ShardID
	// Previous is the Last of the block before it in its run, or 0.
	Previous stream.Position
	// EarliestMs is when its run began.
	EarliestMs int64
	// Found is an intact copy, or nil.
	Found []byte
}

// Row is a row of the store, with its blocks in the order of their shards.
type Row struct {
	Key    key.BlockKey
	Blocks []Block

	unlisted []Block // of its dictionary; their Pack is 0
}

// Index says which rows a segment must have.
type Index struct {
	Machine *shardlog.Machine
	Store   storage.Reader
}

// Holders returns, in order, the values that the Shard field has in the keys of a segment's rows.
func (x Index) Holders(segment key.BlockKey) (holders []stream.ShardID, err error) {
	packed := segment.Class != shardlog.Retention(segment.Class)
	lo, hi := key.SegmentShardBounds(segment.Group, segment.Class, segment.Segment)
	err = x.eachShard(lo, hi, func(id stream.ShardID, _ []stream.Position) error {
		if !packed || id == key.Packs(id.Stream) {
			holders = append(holders, id)
		}
		return nil
	})
	return holders, err
}

// Rows returns the rows whose keys differ from from only in their position, which is between from.First
// and last. Where each block has a row of its own, the index knows only runs; each is then one Row.
func (x Index) Rows(from key.BlockKey, last stream.Position) ([]Row, error) {
	segment, ok := x.Machine.Segment(shardlog.SegmentID{Class: from.Class, Segment: from.Segment})
	if !ok {
		return nil, nil
	}
	first := from.Shard
	if from.IsPack() {
		first.Index = 0
	}
	holder := func(id stream.ShardID) []byte { return key.SegmentShard(from.Group, from.Class, from.Segment, id) }
	blocks := map[stream.Position][]Block{}
	err := x.eachShard(holder(first), append(holder(from.Shard), 0), func(id stream.ShardID, runs []stream.Position) error {
		shard, ok := x.Machine.Shard(id)
		if !ok || shard.Phase == shardlog.Deleting {
			return nil
		}
		runs = append(runs, min(segment.LastPosition, shard.LastPosition)+1)
		// A run's first pack may begin before the run, so one run after last is included.
		for i := 0; i+1 < len(runs) && (i == 0 || runs[i-1] <= last); i++ {
			if runs[i+1] <= max(runs[i], from.First) {
				continue
			}
			listed, err := x.run(from, id, runs[i], runs[i+1]-1)
			if err != nil {
				return err
			}
			for _, b := range listed {
				if from.First <= b.Pack && b.Pack <= last {
					blocks[b.Pack] = append(blocks[b.Pack], b)
				}
			}
		}
		return nil
	})
	var rows []Row
	for _, at := range slices.Sorted(maps.Keys(blocks)) {
		from.First = at
		rows = append(rows, Row{Key: from, Blocks: blocks[at]})
	}
	return rows, err
}

// run lists the blocks of the run that begins at first and ends at last or before.
func (x Index) run(from key.BlockKey, id stream.ShardID, first, last stream.Position) ([]Block, error) {
	v, closer, err := x.Store.Get(key.ShardSegment(from.Group, id, first))
	if err != nil {
		return nil, err
	}
	locations, arrivalMs, err := x.Machine.Locations(id, first, v)
	if !from.IsPack() {
		locations = []replay.Location{{Pack: max(first, from.First)}}
	}
	blocks := make([]Block, len(locations))
	for i, at := range locations {
		if at.Size == 0 {
			at.First, at.Last = max(first, at.Pack), last
			if i+1 < len(locations) {
				at.Last = locations[i+1].Pack - 1
			}
		}
		blocks[i] = Block{Location: at, Shard: id, EarliestMs: arrivalMs}
		if i > 0 {
			blocks[i].Previous = blocks[i-1].Last
		}
	}
	return blocks, errors.Join(err, closer.Close())
}

func (x Index) eachShard(lo, hi []byte, each func(id stream.ShardID, runs []stream.Position) error) error {
	it, err := x.Store.NewIter(lo, hi)
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		_, _, _, id, keyErr := key.ParseSegmentShard(it.Key())
		runs, valueErr := shardlog.RunStarts(it.Value())
		if err = cmp.Or(keyErr, valueErr); err == nil {
			err = each(id, runs)
		}
	}
	return errors.Join(err, it.Close())
}
