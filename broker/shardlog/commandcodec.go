package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/stream"
)

const commandVersion = 1

type kind uint8

const (
	kindAppend       kind = 1
	kindPrepare      kind = 2
	kindOpen         kind = 3
	kindClose        kind = 4
	kindSetRetention kind = 5
	kindDelete       kind = 6
	kindPurge        kind = 7
	kindTrim         kind = 8
	kindConfigure    kind = 9
	kindRaise        kind = 10
	kindSetSealing   kind = 11
	kindTier         kind = 12
	kindExpire       kind = 13
	kindFence        kind = 14
	kindAdopt        kind = 15
	kindRetire       kind = 16
	kindAppendCopies kind = 17
	kindSetRole      kind = 18
	kindAppendMarks  kind = 19
	kindKeep         kind = 80
	kindRejoin       kind = 81
)

func (Prepare) kind() kind      { return kindPrepare }
func (OpenShards) kind() kind   { return kindOpen }
func (CloseShards) kind() kind  { return kindClose }
func (SetRetention) kind() kind { return kindSetRetention }
func (DeleteShards) kind() kind { return kindDelete }
func (Purge) kind() kind        { return kindPurge }
func (Trim) kind() kind         { return kindTrim }
func (Configure) kind() kind    { return kindConfigure }
func (Raise) kind() kind        { return kindRaise }
func (SetSealing) kind() kind   { return kindSetSealing }

// Encode appends the command of an entry to dst.
func Encode(dst []byte, at Stamp, c Command) []byte {
	dst = append(dst, commandVersion, byte(c.kind()))
	dst = putUint(dst, at.Term)
	dst = putUint(dst, at.Ms)
	return c.encode(dst)
}

// Decode reads what Encode wrote. An error means that the node is too old for
// the log, or that the log is damaged: nothing that may be skipped.
func Decode(b []byte) (Stamp, Command, error) {
	r := newReader(b)
	version, k := r.Byte(), kind(r.Byte())
	if r.Failed() {
		return Stamp{}, nil, fmt.Errorf("command: %w", errMalformed)
	}
	if version != commandVersion {
		return Stamp{}, nil, fmt.Errorf("command version %d is unknown", version)
	}
	at := Stamp{Term: r.Uint64(), Ms: r.Int64()}
	c := decodeBody(r, k)
	if c == nil {
		return Stamp{}, nil, fmt.Errorf("command kind %d is unknown", k)
	}
	if err := r.End("command"); err != nil {
		return Stamp{}, nil, err
	}
	return at, c, nil
}

func decodeBody(r *reader, k kind) Command {
	switch k {
	case kindAppend:
		return decodeAppend(r)
	case kindAppendCopies:
		return decodeAppendCopies(r)
	case kindAppendMarks:
		return decodeAppendMarks(r)
	case kindKeep:
		return KeepShards{shardstate.ReadKeepChange(r.Reader), r.Uint32(), r.shards()}
	case kindSetRole:
		return SetRole{shardstate.ReadRoleChange(r.Reader), r.shards()}
	case kindRejoin:
		return RejoinShards{r.Uint32(), r.shards()}
	case kindPrepare:
		return decodePrepare(r)
	case kindOpen:
		return decodeOpen(r)
	case kindClose:
		return CloseShards{MetaIndex: r.Uint64(), Shards: r.shards()}
	case kindSetRetention:
		return SetRetention{Hours: r.Uint32(), Shards: r.shards()}
	case kindDelete:
		return DeleteShards{Shards: r.shards()}
	case kindPurge:
		return Purge{Shard: r.Shard(), Segments: r.Uint32(), Whole: r.lastFlag()}
	case kindTrim:
		return Trim{Segments: r.segments(), Crowded: r.lastFlag()}
	case kindConfigure:
		return Configure{SegmentBytes: r.Uint64()}
	case kindRaise:
		return Raise{To: stream.Position(r.Uint64())}
	case kindTier:
		return Tier{tierstate.ReadCommand(&r.Reader.Reader)}
	case kindExpire:
		return Expire{Stream: stream.StreamID(r.Uint64()), BeforeMs: r.Int64(), NowMs: r.Int64(), Segments: r.segments()}
	case kindFence:
		return FenceShards{list(r, 5, func() handover.Departure { return handover.ReadDeparture(r.Reader) })}
	case kindAdopt:
		return AdoptShards{list(r, 20, func() handover.Shard { return handover.ReadShard(r.Reader) })}
	case kindRetire:
		return RetireSpans{list(r, 3, func() handover.Retirement { return handover.ReadRetirement(r.Reader) })}
	case kindSetSealing:
		return SetSealing{Sealing: shardstate.ReadSealing(r.Reader), Shards: r.shards()}
	}
	return decodeConsumers(r, k)
}

func (c Prepare) encode(dst []byte) []byte {
	dst = putUint(dst, len(c.Shards))
	for _, s := range c.Shards {
		dst = shardstate.PutSpec(dst, s)
	}
	return dst
}

func decodePrepare(r *reader) Command {
	c := Prepare{Shards: make([]ShardSpec, r.Count(7))}
	for i := range c.Shards {
		c.Shards[i] = shardstate.ReadSpec(r.Reader)
	}
	return c
}

func (c OpenShards) encode(dst []byte) []byte {
	dst = putUint(dst, len(c.Shards))
	for _, s := range c.Shards {
		dst = putUint(putShard(dst, s.ID), s.ArrivalFloorMs)
	}
	return dst
}

func decodeOpen(r *reader) Command {
	c := OpenShards{Shards: make([]Opening, r.Count(3))}
	for i := range c.Shards {
		c.Shards[i] = Opening{ID: r.Shard(), ArrivalFloorMs: r.Int64()}
	}
	return c
}

func (c CloseShards) encode(dst []byte) []byte {
	return putShards(putUint(dst, c.MetaIndex), c.Shards)
}

func (c SetRetention) encode(dst []byte) []byte {
	return putShards(putUint(dst, c.Hours), c.Shards)
}

func (c DeleteShards) encode(dst []byte) []byte { return putShards(dst, c.Shards) }

func (c SetSealing) encode(dst []byte) []byte {
	return putShards(shardstate.PutSealing(dst, c.Sealing), c.Shards)
}

func (c Purge) encode(dst []byte) []byte {
	return putLastFlag(putUint(putShard(dst, c.Shard), c.Segments), c.Whole)
}

func (c Configure) encode(dst []byte) []byte { return putUint(dst, c.SegmentBytes) }

func (c Raise) encode(dst []byte) []byte { return putUint(dst, uint64(c.To)) }

func (c Trim) encode(dst []byte) []byte { return putLastFlag(putSegments(dst, c.Segments), c.Crowded) }

func putSegments(dst []byte, ids []SegmentID) []byte {
	dst = putUint(dst, len(ids))
	for _, s := range ids {
		dst = putUint(append(dst, s.Class), s.Segment)
	}
	return dst
}

func (r *reader) segments() []SegmentID {
	ids := make([]SegmentID, r.Count(2))
	for i := range ids {
		ids[i] = SegmentID{Class: r.Byte(), Segment: r.Uint64()}
	}
	return ids
}

// putLastFlag ends a body with a flag that is written only if it is set.
func putLastFlag(dst []byte, set bool) []byte {
	if set {
		return append(dst, 1)
	}
	return dst
}

func (r *reader) lastFlag() bool {
	if r.Len() == 0 {
		return false
	}
	set := r.Byte() == 1
	r.Require(set)
	return set
}

func putShards(dst []byte, ids []stream.ShardID) []byte {
	dst = putUint(dst, len(ids))
	for _, id := range ids {
		dst = putShard(dst, id)
	}
	return dst
}

func (r *reader) shards() []stream.ShardID {
	ids := make([]stream.ShardID, r.Count(2))
	for i := range ids {
		ids[i] = r.Shard()
	}
	return ids
}
