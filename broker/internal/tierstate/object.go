// Package tierstate is the replicated state of tiered storage: one row for each object of a data
// group, and the commands that change these rows. It is part of the shardlog state machine.
// docs/internals/formats/tier-state.md draws the bytes.
//
//	Begin -> Uploading -Commit-> Stored -Evict-> Evicted
//	             |                 |                |
//	          Discard           Discard           Expire
//	             v                 v                |
//	         Abandoned -Forget-> Garbage <----------+
//	                               |
//	                             Forget
//
// An object has a row before its first byte is written, and until it has been deleted. No command
// leads back from Abandoned or Garbage, so even a deposed leader may delete such an object.
package tierstate

import (
	"encoding/binary"
	"fmt"

	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// State is the stage of an object's life. The numbers are stored.
type State uint8

// The states of an object.
const (
	Uploading State = 1 // announced; it may or may not exist
	Stored    State = 2 // verified; the replicas still have its records
	Evicted   State = 3 // the only copy of its records
	Abandoned State = 4 // to be deleted twice, because its upload may still complete
	Garbage   State = 5 // to be deleted
)

// SegmentID names a segment within a group. It converts to and from shardlog.SegmentID.
type SegmentID struct {
	Class   uint8
	Segment uint64
}

// Object describes the object that holds one stream's blocks of one segment.
type Object struct {
	State   State
	Owner   [16]byte // the identity of the cluster that wrote it
	Stream  stream.StreamID
	Segment SegmentID
	Attempt uint64 // random, so that no name is used twice
	DueMs   int64  // Garbage is not deleted before this time

	// The other fields are set from Commit on. The first three are those of tier.Ref.
	Bytes         int64
	IndexBytes    uint32
	Sum           uint32
	First, Last   stream.Position
	LastArrivalMs int64
	Shards        ShardFilter
	// ExpandedBytes is the size of its blocks without compression. It is stored only if SavedBytes is not 0.
	ExpandedBytes int64
}

// SavedBytes returns how much smaller the object is than its uncompressed blocks. It is 0 before
// format version 6, where an object is its uncompressed blocks and an index.
func (o Object) SavedBytes() int64 {
	if o.Bytes == 0 {
		return 0
	}
	return max(0, o.ExpandedBytes-o.Bytes)
}

// Lost reports whether an operator has accepted the loss of an evicted object. Its row stays until it expires.
func (o Object) Lost() bool { return o.State == Evicted && o.Bytes == 0 }

// Name returns the object's name in the object store.
func (o Object) Name(group uint32) string { return fmt.Sprintf("%x/%s", o.Owner, o.Path(group)) }

// Path returns the object's name without its owner. A restored copy keeps it.
func (o Object) Path(group uint32) string {
	return fmt.Sprintf("%d/%d/%d-%010d-%016x", group, o.Stream, o.Segment.Class, o.Segment.Segment, o.Attempt)
}

// Ref returns what package tier needs to read the object.
func (o Object) Ref(group uint32) tier.Ref {
	return tier.Ref{Name: o.Name(group), Bytes: o.Bytes, IndexBytes: o.IndexBytes, Sum: o.Sum}
}

// Add extends the description by a block. Shards must come in ascending order.
func (o *Object) Add(shard uint32, b stream.Block) {
	h := b.Header()
	if o.First == 0 || h.First < o.First {
		o.First = h.First
	}
	o.Last, o.LastArrivalMs = max(o.Last, b.Last()), max(o.LastArrivalMs, h.ArrivedMs)
	o.Shards.add(shard)
	o.ExpandedBytes += int64(b.ExpandedSize())
}

// ShardFilter is a bitmap of the shards in an object, with which the reader of a quiet shard skips
// objects without a request. It wraps around, so it can have false positives but stays small.
type ShardFilter struct {
	base uint32 // the index of bit 0
	bits []byte
}

const filterBits = 1 << 15

func (f *ShardFilter) add(shard uint32) {
	if len(f.bits) == 0 {
		f.base = shard
	}
	bit := (shard - f.base) % filterBits
	for int(bit/8) >= len(f.bits) {
		f.bits = append(f.bits, 0)
	}
	f.bits[bit/8] |= 1 << (bit % 8)
}

// MayHave reports false only if the object has no block of the shard.
func (f ShardFilter) MayHave(shard uint32) bool {
	bit := (shard - f.base) % filterBits
	return shard >= f.base && int(bit/8) < len(f.bits) && f.bits[bit/8]&(1<<(bit%8)) != 0
}

const (
	rowVersion     = 1
	minObjectBytes = 37
	flagCompressed = 0x80 // in the state byte: ExpandedBytes follows
)

func appendUvarints(dst []byte, values ...uint64) []byte {
	for _, v := range values {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

func (s SegmentID) append(dst []byte) []byte { return appendUvarints(append(dst, s.Class), s.Segment) }

func readSegment(r *varint.Reader) SegmentID { return SegmentID{Class: r.Byte(), Segment: r.Uint64()} }

func (o Object) append(dst []byte) []byte {
	if o.SavedBytes() > 0 {
		dst = appendUvarints(append(dst, byte(o.State)|flagCompressed), uint64(o.ExpandedBytes))
	} else {
		dst = append(dst, byte(o.State))
	}
	dst = append(dst, o.Owner[:]...)
	dst = o.Segment.append(appendUvarints(dst, uint64(o.Stream)))
	dst = binary.BigEndian.AppendUint64(dst, o.Attempt)
	dst = appendUvarints(dst, uint64(o.DueMs), uint64(o.Bytes), uint64(o.IndexBytes), uint64(o.Sum),
		uint64(o.First), uint64(o.Last), uint64(o.LastArrivalMs), uint64(o.Shards.base), uint64(len(o.Shards.bits)))
	return append(dst, o.Shards.bits...)
}

func readObject(r *varint.Reader) (o Object) {
	state := r.Byte()
	o.State = State(state &^ flagCompressed)
	compressed := state&flagCompressed != 0
	if compressed {
		o.ExpandedBytes = r.Int64()
	}
	r.Fill(o.Owner[:])
	o.Stream, o.Segment, o.Attempt, o.DueMs = stream.StreamID(r.Uint64()), readSegment(r), r.Fixed64(), r.Int64()
	o.Bytes, o.IndexBytes, o.Sum = r.Int64(), r.Uint32(), r.Uint32()
	o.First, o.Last, o.LastArrivalMs = stream.Position(r.Int64()), stream.Position(r.Int64()), r.Int64()
	o.Shards = ShardFilter{base: r.Uint32(), bits: r.Bytes()}
	r.Require(o.State >= Uploading && o.State <= Garbage && o.First <= o.Last && len(o.Shards.bits) <= filterBits/8)
	r.Require(compressed == (o.SavedBytes() > 0))
	return o
}

func (o Object) encode() []byte { return o.append([]byte{rowVersion}) }

func decodeObject(v []byte) (Object, error) {
	r := varint.NewReader(v)
	r.Require(r.Byte() == rowVersion)
	o := readObject(&r)
	if r.Failed() || r.Len() > 0 {
		return Object{}, fmt.Errorf("the row of a tiered object is malformed or of an unknown version: %.64x", v)
	}
	return o, nil
}
