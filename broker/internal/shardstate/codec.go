package shardstate

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/varint"
)

// PutSpec appends a ShardSpec.
func PutSpec(dst []byte, s ShardSpec) []byte {
	dst = staterows.PutShard(dst, s.ID)
	dst = varint.Append(dst, uint64(s.CreatedSec))
	dst = varint.Append(dst, uint64(s.ArrivalFloorMs))
	dst = PutSealing(varint.Append(dst, uint64(s.RetentionHours)), s.Sealing)
	if s.UntilRead {
		dst[len(dst)-1] |= untilRead
	}
	return dst
}

// untilRead is the bit of it in the last byte of a shard's sealing.
const untilRead = 2

// ReadSpec reverses PutSpec.
func ReadSpec(r *staterows.Reader) ShardSpec {
	s := ShardSpec{ID: r.Shard(), CreatedSec: r.Int64(), ArrivalFloorMs: r.Int64(), RetentionHours: r.Uint32(), Sealing: Sealing{Key: r.Uint32()}}
	flags := r.Byte()
	s.Sealing.Ended, s.UntilRead = flags&1 != 0, flags&untilRead != 0
	r.Require(flags <= 1|untilRead)
	return s
}

// PutSealing appends a Sealing.
func PutSealing(dst []byte, s Sealing) []byte {
	ended := byte(0)
	if s.Ended {
		ended = 1
	}
	return append(varint.Append(dst, uint64(s.Key)), ended)
}

// ReadSealing reverses PutSealing.
func ReadSealing(r *staterows.Reader) Sealing {
	s := Sealing{Key: r.Uint32()}
	ended := r.Byte()
	s.Ended = ended == 1
	r.Require(ended <= 1)
	return s
}

// Row is the stored form of a shard.
type Row struct {
	ShardState
	Last runindex.SegmentID // holds its last block; zero if it never had one
}

// A row's version is staterows.Version plus these, for each optional part that it has.
const (
	hasMove   = 1
	hasMirror = 2
	hasKeep   = 4
	hasRuns   = 8 // only with hasMirror
)

// Encode returns the value of the row.
func (s Row) Encode() []byte {
	dst := PutSpec(append(make([]byte, 0, 112), staterows.Version, byte(s.Phase)), s.ShardSpec)
	dst = varint.Append(dst, s.FloorMs, s.OpenedMs, s.ClosedMs)
	dst = varint.Append(dst, s.MetaIndex, uint64(s.FirstPosition), uint64(s.LastPosition), uint64(s.EndPosition))
	dst = varint.Append(dst, uint64(s.LastArrivalMs), s.Records, s.Bytes)
	dst = varint.Append(append(dst, s.Last.Class), s.Last.Segment)
	if m := s.Move; m != nil {
		dst[0] += hasMove
		dst = varint.Append(m.History.Append(dst), m.OtherRecords, m.OtherBytes, uint64(m.AdoptedAt), uint64(m.ForgottenMs))
	}
	if s.Mirror != nil {
		dst[0] += hasMirror
		dst = putMirror(dst, s.Mirror)
	}
	if s.Keep != nil {
		dst[0] += hasKeep
		dst = putKeep(dst, s.Keep)
	}
	if s.Mirror.rejoined() {
		dst[0] += hasRuns
		dst = putRuns(dst, s.Mirror)
	}
	return dst
}

// DecodeRow reverses Encode.
func DecodeRow(b []byte) (s Row, err error) {
	r := staterows.NewReader(b)
	version := r.Byte()
	parts := version - staterows.Version
	if parts > hasMove|hasMirror|hasKeep|hasRuns || parts&(hasMirror|hasRuns) == hasRuns {
		return s, fmt.Errorf("shard row: version %d is unknown", version)
	}
	s.Phase, s.ShardSpec = Phase(r.Byte()), ReadSpec(r)
	s.FloorMs, s.OpenedMs, s.ClosedMs, s.MetaIndex = r.Int64(), r.Int64(), r.Int64(), r.Uint64()
	s.FirstPosition, s.LastPosition, s.EndPosition = r.Position(), r.Position(), r.Position()
	s.LastArrivalMs, s.Records, s.Bytes = r.Int64(), r.Uint64(), r.Uint64()
	s.Last = runindex.SegmentID{Class: r.Byte(), Segment: r.Uint64()}
	if parts&hasMove != 0 {
		s.Move = &Move{History: spans.Read(&r.Reader), OtherRecords: r.Uint64(), OtherBytes: r.Uint64(), AdoptedAt: r.Position(), ForgottenMs: int64(r.Uint64())}
	}
	if parts&hasMirror != 0 {
		s.Mirror = readMirror(r)
	}
	if parts&hasKeep != 0 {
		s.Keep = readKeep(r)
	}
	if parts&hasRuns != 0 {
		readRuns(r, s.Mirror)
	}
	r.Require(s.Phase >= Prepared && s.Phase <= Deleting || s.Phase == Moved && s.Move != nil)
	return s, r.End("shard row")
}
