// Package segmentscan walks the closed segments of a data group: it reads their blocks for tiered
// storage, and compares them between two states for a replica that catches up.
package segmentscan

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Blocks reads and verifies one stream's blocks in one segment, and passes them to Each. Unlike a
// consumer's read, it treats a missing block as corruption.
type Blocks struct {
	Group   uint32
	Class   uint8
	Segment uint64
	Iter    *storage.Iter // over the segment's blocks, in a snapshot
	Each    func(shard stream.ShardID, b stream.Block, before uint64) error

	// The caller sets these at the start of each run.
	Shard  stream.ShardID
	Before uint64 // records that the shard had before the next block

	warmed               bool
	key, buf, dictionary []byte
}

// Rows reads the blocks from position first up to end that have a row each.
func (r *Blocks) Rows(first, end stream.Position) error {
	if err := r.seek(r.Shard, first); err != nil {
		return err
	}
	for ok := true; ok; ok = r.Iter.Next() {
		k, err := key.ParseBlock(r.Iter.Key())
		if err != nil || k.Shard != r.Shard || k.First >= end {
			return err
		}
		v, err := r.Iter.ValueAndErr()
		if err == nil {
			err = r.emitEncoded(v, v, k.First)
		}
		if err != nil {
			return err
		}
	}
	return r.Iter.Error()
}

// Packed reads the block in a pack of a format version before 5, whose key has position at.
func (r *Blocks) Packed(at stream.Position) error {
	if err := r.seek(key.Packs(r.Shard.Stream), at); err != nil {
		return err
	}
	v, err := r.Iter.ValueAndErr()
	if err != nil {
		return err
	}
	pack, err := stream.ParsePack(v)
	if err != nil {
		return r.Corrupt(at, err)
	}
	i, ok := pack.Find(r.Shard.Index)
	if !ok {
		return r.Corrupt(at, errors.New("its pack does not contain it"))
	}
	b, err := pack.CopyBlock(i)
	if err != nil {
		return r.Corrupt(at, err)
	}
	return r.emit(b)
}

// smallBlockBytes is the size below which a disk read for each block costs more than an extra pass.
const smallBlockBytes = 32 << 10

// Indexed reads the block that begins at position first from a range of the pack at position at.
func (r *Blocks) Indexed(at, first stream.Position, offset, size uint32) error {
	if !r.warmed && size < smallBlockBytes {
		// Read the stream's packs once in order, so that the scattered reads hit the page cache.
		r.warmed = true
		lo, hi := key.BlockBounds(r.Group, r.Class, r.Segment, key.Packs(r.Shard.Stream))
		for ok := r.Iter.SeekGE(lo); ok && bytes.Compare(r.Iter.Key(), hi) < 0; ok = r.Iter.Next() {
			if _, err := r.Iter.ValueAndErr(); err != nil {
				return err
			}
		}
	}
	if err := r.seek(key.Packs(r.Shard.Stream), at); err != nil {
		return err
	}
	if int64(offset)+int64(size) > int64(r.Iter.ValueLen()) {
		return r.Corrupt(first, errors.New("its pack is too short"))
	}
	r.buf = slices.Grow(r.buf[:0], int(size))[:size]
	if r.Iter.ReadValueAt(r.buf, int(offset)) == nil {
		if b, err := r.resolve(r.buf); err == nil && b.Header().First == first {
			return r.emit(b)
		}
	}
	v, err := r.Iter.ValueAndErr() // which repairs the pack
	if err != nil {
		return err
	}
	return r.emitEncoded(v[min(len(v), int(offset)):min(len(v), int(offset+size))], v, first)
}

// resolve parses a block of the current pack, and expands it if it depends on a dictionary.
func (r *Blocks) resolve(encoded []byte) (stream.Block, error) {
	b, err := stream.ParseStoredBlock(encoded)
	if err != nil || !packdict.Dependent(b) {
		return b, err
	}
	at := packdict.RangeOf(b)
	r.dictionary = slices.Grow(r.dictionary[:0], at.Size)[:at.Size]
	if err := r.Iter.ReadValueAt(r.dictionary, at.Offset); err != nil {
		return stream.Block{}, err
	}
	return packdict.Expand(b, r.dictionary)
}

func (r *Blocks) seek(id stream.ShardID, p stream.Position) error {
	r.key = key.BlockKey{Group: r.Group, Class: r.Class, Segment: r.Segment, Shard: id, First: p}.Append(r.key[:0])
	if r.Iter.SeekGE(r.key) && bytes.Equal(r.Iter.Key(), r.key) || r.Iter.Error() != nil {
		return r.Iter.Error()
	}
	return r.Corrupt(p, errors.New("its row is missing"))
}

func (r *Blocks) emitEncoded(encoded, row []byte, first stream.Position) error {
	b, err := stream.ParseStoredBlock(encoded)
	if err == nil {
		b, err = packdict.Resolve(b, row)
	}
	if err == nil && b.Header().First != first {
		err = fmt.Errorf("the block header has first position %d", b.Header().First)
	}
	if err != nil {
		return r.Corrupt(first, err)
	}
	return r.emit(b)
}

func (r *Blocks) emit(b stream.Block) error {
	before := r.Before
	r.Before += uint64(b.Header().Count)
	return r.Each(r.Shard, b, before)
}

// Corrupt names the block at p in an error that matches storage.ErrCorrupt.
func (r *Blocks) Corrupt(p stream.Position, err error) error {
	return fmt.Errorf("%w: block of shard %s of stream %d at position %d in segment %d of class %d of group %d: %w", storage.ErrCorrupt, r.Shard.Name(), r.Shard.Stream, p, r.Segment, r.Class, r.Group, err)
}
