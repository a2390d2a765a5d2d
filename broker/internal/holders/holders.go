// Package holders encodes the segment-shard rows, which say what a segment holds. It is part of
// shardlog's state machine, and the rows are drawn in docs/internals/formats/shardlog.md.
package holders

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	rowVersion = 1
	// savedVersion is written only for compressed blocks, so a binary that can apply the entry can
	// also read the row.
	savedVersion = 2
)

// Row describes a shard's part of a segment, or the packs that a stream has there.
type Row struct {
	// Runs has the first position of each run of a shard. It is empty for packs.
	Runs []stream.Position
	// SavedBytes is how much smaller compression has made the packs.
	SavedBytes int64
}

// Encode returns the row's value.
func (row Row) Encode() []byte {
	dst := varint.Append(append(make([]byte, 0, 16), rowVersion), uint64(len(row.Runs)))
	for _, first := range row.Runs {
		dst = varint.Append(dst, uint64(first))
	}
	if row.SavedBytes > 0 {
		dst[0] = savedVersion
		dst = varint.Append(dst, row.SavedBytes)
	}
	return dst
}

// Decode reverses Encode.
func Decode(value []byte) (Row, error) {
	r := varint.NewReader(value)
	version := r.Byte()
	if version != rowVersion && version != savedVersion {
		return Row{}, fmt.Errorf("segment-shard row: version %d is unknown", version)
	}
	row := Row{Runs: make([]stream.Position, r.Count(1))}
	for i := range row.Runs {
		row.Runs[i] = stream.Position(r.Uint64())
	}
	if version == savedVersion {
		row.SavedBytes = r.Int64()
	}
	if r.Failed() || r.Len() > 0 {
		return Row{}, errors.New("segment-shard row: malformed")
	}
	return row, nil
}

// SavedBy returns how much smaller a block is than its uncompressed encoding. The block must not be
// in a dense pack.
func SavedBy(b *stream.Outline) int64 {
	return max(0, stream.BlockOverhead+int64(b.Count)*stream.BlockRecordOverhead+int64(b.Bytes)-int64(b.Size))
}

// SavedBytes returns Row.SavedBytes for the stream and the segment of a pack. pending may be nil.
func SavedBytes(store storage.Reader, pending *staterows.Overlay, pack key.BlockKey) (int64, error) {
	value, ok, err := pending.Get(store, keyOf(pack))
	if err != nil || !ok {
		return 0, err
	}
	row, err := Decode(value)
	return row.SavedBytes, err
}

// AddPack records that a segment holds a pack, which compression has made savedBytes smaller.
func AddPack(b *storage.Batch, store storage.Reader, pending *staterows.Overlay, pack key.BlockKey, savedBytes int64) error {
	before, err := SavedBytes(store, pending, pack)
	if err == nil {
		pending.Set(b, keyOf(pack), Row{SavedBytes: before + savedBytes}.Encode())
	}
	return err
}

func keyOf(pack key.BlockKey) []byte {
	return key.SegmentShard(pack.Group, pack.Class, pack.Segment, pack.Shard)
}
