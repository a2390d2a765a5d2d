// Package handover defines and encodes the arguments of the commands that move a shard between data
// groups. It is part of shardlog's state machine; see docs/internals/formats/shardlog.md.
package handover

import (
	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Departure names a shard that is to leave a group.
type Departure struct {
	ID stream.ShardID
	To uint32
	// Moves is how often the shard has moved before. With any other number the command has no effect, so
	// a late one cannot stop a shard that has returned.
	Moves uint32
	// DroppedLast comes from the shard's history in the metadata. It keeps the group's copy short.
	DroppedLast stream.Position
}

// PutDeparture appends a Departure.
func PutDeparture(dst []byte, d Departure) []byte {
	return varint.Append(staterows.PutShard(dst, d.ID), uint64(d.To), uint64(d.Moves), uint64(d.DroppedLast))
}

// ReadDeparture reverses PutDeparture.
func ReadDeparture(r *staterows.Reader) Departure {
	return Departure{ID: r.Shard(), To: r.Uint32(), Moves: r.Uint32(), DroppedLast: r.Position()}
}

// Retirement names the records of a shard that arrived up to LastMs.
type Retirement struct {
	ID     stream.ShardID
	LastMs int64
	Read   bool // every consumer group is past them
}

// PutRetirement appends a Retirement.
func PutRetirement(dst []byte, x Retirement) []byte {
	var read int64
	if x.Read {
		read = 1
	}
	return varint.Append(staterows.PutShard(dst, x.ID), x.LastMs, read)
}

// ReadRetirement reverses PutRetirement.
func ReadRetirement(r *staterows.Reader) Retirement {
	return Retirement{ID: r.Shard(), LastMs: r.Int64(), Read: r.AtMost(1) == 1}
}

// Shard is all that a group needs to continue a shard that another group has fenced.
type Shard struct {
	shardstate.ShardSpec
	History        *spans.History
	OpenedMs       int64
	Records, Bytes uint64 // in all groups

	Next  stream.Position // at least the source's next position at the fence
	Epoch uint64          // at least its last lease epoch

	Checkpoints []Checkpoint
	Producers   []dedup.Entry // oldest first
	// RememberedMs is how far back Producers is complete, or dedup.KeptMs if nothing was forgotten early.
	RememberedMs int64
}

// Checkpoint is a consumer group's name and the value of its checkpoint row.
type Checkpoint struct {
	Name string
	Row  []byte
}

// Of returns the part of a Shard that follows from its state in the source.
func Of(s shardstate.ShardState) Shard {
	total := s.Total()
	return Shard{ShardSpec: s.ShardSpec, History: s.History(), OpenedMs: s.OpenedMs, Records: total.Records, Bytes: total.Bytes}
}

// Adopted returns the shard in the target, where its state was s. next and livedMs are the target's.
func (h *Shard) Adopted(s shardstate.ShardState, next stream.Position, livedMs int64) shardstate.ShardLife {
	s.ShardSpec, s.OpenedMs = h.ShardSpec, h.OpenedMs
	s.Phase, s.Move = shardstate.Open, &shardstate.Move{
		History: h.History, AdoptedAt: next, ForgottenMs: livedMs - h.RememberedMs,
		OtherRecords: h.Records - min(h.Records, s.Records), OtherBytes: h.Bytes - min(h.Bytes, s.Bytes),
	}
	return s.ShardLife
}

// PutShard appends a Shard.
func PutShard(dst []byte, h Shard) []byte {
	dst = h.History.Append(shardstate.PutSpec(dst, h.ShardSpec))
	dst = varint.Append(dst, h.OpenedMs, h.RememberedMs)
	dst = varint.Append(dst, h.Records, h.Bytes, uint64(h.Next), h.Epoch, uint64(len(h.Checkpoints)))
	for _, c := range h.Checkpoints {
		dst = varint.AppendSized(varint.AppendSized(dst, c.Name), c.Row)
	}
	dst = varint.Append(dst, uint64(len(h.Producers)))
	for _, p := range h.Producers {
		dst = varint.Append(append(dst, p.Producer[:]...), p.Epoch, p.Sequence, uint64(p.First), uint64(p.Count), uint64(p.ArrivedMs))
	}
	return dst
}

// ReadShard reverses PutShard.
func ReadShard(r *staterows.Reader) Shard {
	h := Shard{
		ShardSpec: shardstate.ReadSpec(r), History: spans.Read(&r.Reader),
		OpenedMs: r.Int64(), RememberedMs: r.Int64(),
		Records: r.Uint64(), Bytes: r.Uint64(), Next: r.Position(), Epoch: r.Uint64(),
	}
	r.Require(h.Next < stream.MaxPosition)
	for range r.Count(2) {
		h.Checkpoints = append(h.Checkpoints, Checkpoint{Name: r.Text(), Row: r.Bytes()})
	}
	for range r.Count(5 + len(stream.ProducerID{})) {
		var p dedup.Entry
		r.Fill(p.Producer[:])
		p.Batch = dedup.Batch{Epoch: r.Uint64(), Sequence: r.Uint64(), First: r.Position(), Count: r.Uint32(), ArrivedMs: r.Int64()}
		h.Producers = append(h.Producers, p)
	}
	return h
}
