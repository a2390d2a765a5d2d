package metadata

import (
	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
	"github.com/runnel-io/runnel/stream"
)

// The shards of a stream and the operations on them; see package shardmap.
type (
	Child    = shardmap.Child
	OpKind   = shardmap.OpKind
	Phase    = shardmap.Phase
	Signpost = shardmap.Signpost
	Status   = shardmap.Status
	Step     = shardmap.Step
)

// The statuses of a stream, the phases of a shard, and the kinds and steps of an operation.
const (
	Creating = shardmap.Creating
	Active   = shardmap.Active
	Updating = shardmap.Updating
	Deleting = shardmap.Deleting

	Planned = shardmap.Planned
	Open    = shardmap.Open
	Closed  = shardmap.Closed

	OpCreate    = shardmap.OpCreate
	OpDelete    = shardmap.OpDelete
	OpReshard   = shardmap.OpReshard
	OpRetention = shardmap.OpRetention
	OpConfigure = shardmap.OpConfigure
	OpRescale   = shardmap.OpRescale
	OpSeal      = shardmap.OpSeal
	OpUnseal    = shardmap.OpUnseal
	OpMove      = shardmap.OpMove
	OpRole      = shardmap.OpRole
	OpKeep      = shardmap.OpKeep

	StepOpen   = shardmap.StepOpen
	StepPlan   = shardmap.StepPlan
	StepClose  = shardmap.StepClose
	StepData   = shardmap.StepData
	StepFinish = shardmap.StepFinish
)

// Plan returns the next round of splits or merges on the way from the open shards to the target
// ranges, or nothing if those are reached. It does not set the children's groups.
func Plan(open []*Shard, target []stream.HashRange) []Child {
	return shardmap.Plan(unwrap(open), target)
}

// These are not aliases, because their pointers must keep implementing Command, as in the last release.
type (
	// Operation is work that a stream waits for.
	Operation shardmap.Operation
	// Shard is a shard as the map knows it. Package shardmap documents its methods.
	Shard shardmap.Shard
)

func (sh *Shard) Signpost() Signpost               { return (*shardmap.Shard)(sh).Signpost() }
func (sh *Shard) GroupAt(p stream.Position) uint32 { return (*shardmap.Shard)(sh).GroupAt(p) }
func (sh *Shard) Groups() []uint32                 { return (*shardmap.Shard)(sh).Groups() }
func (sh *Shard) AllGroups() []uint32              { return (*shardmap.Shard)(sh).AllGroups() }
func (sh *Shard) CanMove() bool                    { return (*shardmap.Shard)(sh).CanMove() }

func unwrap(shards []*Shard) []*shardmap.Shard {
	out := make([]*shardmap.Shard, len(shards))
	for i, sh := range shards {
		out[i] = (*shardmap.Shard)(sh)
	}
	return out
}
