package fieldcodec

import (
	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
	"github.com/runnel-io/runnel/internal/core/spans"
)

// Shard is the row of a shard, whose key has its ID.
func (f *Codec) Shard(sh *shardmap.Shard) {
	f.Byte((*byte)(&sh.Phase))
	f.HashRange(&sh.Range)
	f.Uint32(&sh.Group)
	f.Time(&sh.CreatedSec)
	f.Time(&sh.OpenedMs)
	f.Time(&sh.ClosedMs)
	f.Position(&sh.End)
	f.OptionalIndex(&sh.Parent)
	f.OptionalIndex(&sh.Adjacent)
	f.Require(sh.Phase >= shardmap.Planned && sh.Phase <= shardmap.Closed)
	f.Added(1, &sh.MovingTo)
	var hasHistory uint32
	if sh.History != nil {
		hasHistory = 1
	}
	if f.Added(2, &hasHistory); hasHistory != 0 {
		f.History(&sh.History)
	}
	f.AddedString(3, &sh.OriginStart)
	f.AddedString(4, &sh.OriginEnd)
}

// PlannedShard is a shard in a command that creates it with a given ID.
func (f *Codec) PlannedShard(sh *shardmap.Shard) {
	f.Uint32(&sh.ID.Index)
	f.HashRange(&sh.Range)
	f.Uint32(&sh.Group)
	f.Time(&sh.CreatedSec)
	f.OptionalIndex(&sh.Parent)
	f.OptionalIndex(&sh.Adjacent)
}

// CopiedShard is a PlannedShard of a mirror.
func (f *Codec) CopiedShard(sh *shardmap.Shard) {
	f.PlannedShard(sh)
	f.Time(&sh.OpenedMs)
	f.String(&sh.OriginStart)
}

// History is the groups that have a shard's records.
func (f *Codec) History(h **spans.History) {
	if f.Decoding {
		*h = spans.Read(&f.In)
	} else {
		f.Out = (*h).Append(f.Out)
	}
}

// Operation is the work that a stream waits for.
func (f *Codec) Operation(op *shardmap.Operation) {
	f.Byte((*byte)(&op.Kind))
	f.Byte((*byte)(&op.Step))
	f.Time(&op.DueMs)
	f.Uint32(&op.Target)
	f.Uint32(&op.First)
	f.Uint32(&op.Count)
	f.Uint32(&op.Hours)
	f.Require(op.Kind >= shardmap.OpCreate && op.Kind <= shardmap.OpKeep && op.Step >= shardmap.StepOpen && op.Step <= shardmap.StepFinish)
}
