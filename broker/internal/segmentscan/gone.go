package segmentscan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

var errEnough = errors.New("enough rows")

// Gone finds the blocks in kept that were removed between r and a later state. It reads no block: it
// compares the segment-shard rows of the two states. packed reports whether a class stores packs.
func Gone(r storage.Reader, group uint32, packed func(class uint8) bool, kept []storage.Span, later func(each func(k, v []byte) error) error) (_ []storage.Span, err error) {
	it, err := r.NewIter(key.AllSegmentShardBounds(group))
	if err != nil {
		return nil, fmt.Errorf("compare segments of group %d: %w", group, err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	it.First()
	c := comparison{r: r, kept: kept, here: it, packed: packed}
	c.segments.Lo, c.segments.Hi = key.AllSegmentsBounds(group)
	c.holders.Lo, c.holders.Hi = key.AllSegmentShardBounds(group)
	if err = later(c.row); err == nil || errors.Is(err, errEnough) {
		err = c.dropBefore(c.holders.Hi)
	}
	if err != nil {
		return nil, fmt.Errorf("compare segments of group %d: %w", group, err)
	}
	return c.gone, nil
}

// comparison walks the segment-shard rows of a state and of a later state together.
type comparison struct {
	r                 storage.Reader
	kept              []storage.Span
	segments, holders storage.Span // of directory rows, of segment-shard rows
	here              *storage.Iter
	packed            func(class uint8) bool

	gone    []storage.Span
	extends bool // nothing stays behind the last of gone, so far
}

func (c *comparison) keeps(k []byte) bool {
	return slices.ContainsFunc(c.kept, func(s storage.Span) bool { return s.Has(k) })
}

// row takes the next row of the later state.
func (c *comparison) row(k, v []byte) error {
	switch {
	case c.segments.Has(k):
		return c.segment(k, v)
	case c.holders.Has(k):
		return c.holder(k, v)
	case bytes.Compare(k, c.holders.Hi) >= 0:
		return errEnough // r need not be held while blocks come
	}
	return nil
}

// segment wants a segment that stays to be the same here.
func (c *comparison) segment(k, v []byte) (err error) {
	group, class, number, err := key.ParseSegment(k)
	if err != nil {
		return err
	}
	if lo, _ := key.SegmentBounds(group, class, number); !c.keeps(lo) {
		return nil
	}
	own, closer, err := c.r.Get(k)
	if err == nil {
		defer func() { err = errors.Join(err, closer.Close()) }()
	}
	if errors.Is(err, storage.ErrNotFound) || err == nil && !bytes.Equal(own, v) {
		err = fmt.Errorf("segment %d of class %d is different or missing on this node", number, class)
	}
	return err
}

// holder wants the blocks of a shard that stay in a segment to be here.
func (c *comparison) holder(k, v []byte) error {
	blocks, err := blocksOf(k)
	if err != nil || !c.keeps(blocks.Lo) {
		return err
	}
	if err := c.dropBefore(k); err != nil {
		return err
	}
	if !c.here.Valid() || !bytes.Equal(c.here.Key(), k) || !bytes.Equal(c.here.Value(), v) {
		return fmt.Errorf("the blocks starting at key %x are different or missing on this node", blocks.Lo)
	}
	c.extends = false
	c.here.Next()
	return c.here.Error()
}

// dropBefore passes the rows here that the later state has left out before k.
func (c *comparison) dropBefore(k []byte) error {
	for ; c.here.Valid() && bytes.Compare(c.here.Key(), k) < 0; c.here.Next() {
		blocks, err := blocksOf(c.here.Key())
		if err != nil {
			return err
		}
		if c.keeps(blocks.Lo) && c.hasRows(c.here.Key()) {
			c.drop(blocks)
		}
		if len(c.gone) > raftlog.MaxGaps {
			return fmt.Errorf("more than %d ranges of blocks have been deleted", raftlog.MaxGaps)
		}
	}
	return c.here.Error()
}

// drop makes one span of neighbours, as long as that is within what is kept.
func (c *comparison) drop(blocks storage.Span) {
	if c.extends {
		last := &c.gone[len(c.gone)-1]
		if both := (storage.Span{Lo: last.Lo, Hi: blocks.Hi}); len(both.Without(c.kept)) == 0 {
			*last = both
			return
		}
	}
	c.gone, c.extends = append(c.gone, blocks), true
}

// hasRows reports whether a segment-shard row stands for rows of the segment: the blocks of a shard
// that are in packs have none of their own.
func (c *comparison) hasRows(k []byte) bool {
	_, class, _, shard, _ := key.ParseSegmentShard(k)
	return !c.packed(class) || shard == key.Packs(shard.Stream)
}

// blocksOf are the blocks that a segment-shard row stands for.
func blocksOf(k []byte) (s storage.Span, err error) {
	group, class, segment, shard, err := key.ParseSegmentShard(k)
	s.Lo, s.Hi = key.BlockBounds(group, class, segment, shard)
	return s, err
}
