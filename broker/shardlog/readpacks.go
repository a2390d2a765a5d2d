package shardlog

import (
	"bytes"
	"errors"
	"fmt"
	"sort"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// packReader gets the blocks of one run out of their packs.
type packReader struct {
	m      *Machine
	shard  stream.ShardID
	run    run
	store  bool          // it has a place among the reads of the store; if not, it asks the tail cache only
	it     *storage.Iter // nil until it is needed
	buf    []byte
	loaded int // packs from the store that the read has not counted yet
}

var (
	errNotCached = errors.New("the pack is not in the tail cache")
	errTrimmed   = errors.New("the packs were removed during the read")
)

// readTail reads from the shard's open run what the tail cache has: nothing if that does not
// reach back far enough.
func (m *Machine) readTail(id stream.ShardID, l limit) ([]stream.Block, error) {
	r := packReader{m: m, shard: id, run: run{Packs: l.open.packs}}
	blocks, _, err := r.read(&l, nil)
	if errors.Is(err, errNotCached) {
		return nil, nil
	}
	return blocks, err
}

// readPacked adds the blocks of one run in packs of a format version before 5, which are read whole.
func (m *Machine) readPacked(id stream.ShardID, x run, l *limit, blocks []stream.Block) (_ []stream.Block, full bool, err error) {
	r := packReader{m: m, shard: id, run: x, store: true}
	blocks, full, err = r.read(l, blocks)
	if errors.Is(err, errTrimmed) {
		err = nil
	}
	if r.it != nil {
		err = errors.Join(err, r.it.Close())
	}
	return blocks, full, err
}

// openPacks returns the blocks of a run whose row lists none. It is open, so it was the shard's
// last when open was published.
func openPacks(x run, open openRun) ([]inPack, error) {
	if open.first != x.First {
		return nil, fmt.Errorf("the run at position %d in %s lists no packs", x.First, x.Segment)
	}
	return open.packs, nil
}

func (r *packReader) read(l *limit, blocks []stream.Block) (_ []stream.Block, full bool, err error) {
	for packs := between(r.run.Packs, l.from, l.last); len(packs) > 0; {
		block, err := r.load(packs[0].At)
		if err != nil {
			return blocks, false, err
		}
		packs = packs[1:]
		switch {
		case block.Header().ArrivedMs < l.floorMs:
			if packs, err = r.skipTo(packs, l.floorMs); err != nil {
				return blocks, false, err
			}
		case block.Last() >= l.from:
			l.packs -= r.loaded
			r.loaded = 0
			if blocks = append(blocks, block); l.full(block) || l.packs <= 0 {
				return blocks, true, nil
			}
		}
	}
	return blocks, false, nil
}

// between are the blocks that may hold records from one position to another.
func between(packs []inPack, from, last stream.Position) []inPack {
	packs = packs[:sort.Search(len(packs), func(i int) bool { return packs[i].At > last })]
	i := sort.Search(len(packs), func(i int) bool { return packs[i].At > from })
	if i > 0 && (packs[i-1].End == 0 || from < packs[i-1].At+stream.Position(packs[i-1].End)) {
		i--
	}
	return packs[i:]
}

// skipTo leaves out the blocks that arrived before ms, by bisection: stamps never decrease.
func (r *packReader) skipTo(packs []inPack, ms int64) (_ []inPack, err error) {
	i := sort.Search(len(packs), func(i int) bool {
		if err != nil {
			return true
		}
		var block stream.Block
		block, err = r.load(packs[i].At)
		return block.Header().ArrivedMs >= ms
	})
	return packs[i:], err
}

// load gets and checks the shard's block in the pack that begins at a position.
func (r *packReader) load(first stream.Position) (block stream.Block, err error) {
	if block, hit, err := r.m.cache.Block(r.m.group, first, r.shard.Index); hit {
		return block, r.damaged(first, err)
	}
	if !r.store {
		return block, errNotCached
	}
	r.loaded++
	value, err := r.seek(first)
	if err != nil {
		return block, err
	}
	pack, err := stream.ParsePack(value)
	if err == nil {
		block, err = r.unpack(pack, first, stream.Pack.CopyBlock)
	}
	return block, r.damaged(first, err)
}

// seek finds the pack that begins at a position in the store. It is good until the next call.
func (r *packReader) seek(p stream.Position) (value []byte, err error) {
	in := r.run.Segment
	k := key.BlockKey{Group: r.m.group, Class: in.Class, Segment: in.Segment, Shard: key.Packs(r.shard.Stream), First: p}
	if r.it == nil {
		if r.it, err = r.m.store.NewIter(key.BlockBounds(k.Group, k.Class, k.Segment, k.Shard)); err != nil {
			return nil, r.m.readError(r.shard, r.run, err)
		}
	}
	if r.buf = k.Append(r.buf[:0]); r.it.SeekGE(r.buf) && bytes.Equal(r.it.Key(), r.buf) {
		value, err = r.it.ValueAndErr()
		return value, r.m.readError(r.shard, r.run, err)
	}
	if err := r.it.Error(); err != nil {
		return nil, r.m.readError(r.shard, r.run, err)
	}
	if err := r.m.checkRemoved(r.shard, r.run, fmt.Errorf("the pack at position %d is missing", p)); err != nil {
		return nil, err
	}
	return nil, errTrimmed
}

func (r *packReader) unpack(pack stream.Pack, first stream.Position, take func(stream.Pack, int) (stream.Block, error)) (stream.Block, error) {
	i, ok := pack.Find(r.shard.Index)
	if !ok {
		return stream.Block{}, errors.New("its pack does not contain it")
	}
	block, err := take(pack, i)
	if at := block.Header().First; err == nil && (at < first || at-first > stream.Position(pack.Size())) { // no record is without a byte
		err = fmt.Errorf("it begins at position %d", at)
	}
	return block, err
}

func (r *packReader) damaged(first stream.Position, err error) error {
	if err == nil {
		return nil
	}
	return r.m.corrupt(fmt.Errorf("block of shard %s of stream %d in the pack at position %d of group %d: %w", r.shard.Name(), r.shard.Stream, first, r.m.group, err))
}
