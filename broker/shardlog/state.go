package shardlog

import "github.com/runnel-io/runnel/broker/internal/shardstate"

// The state of a shard; see package shardstate.
type (
	Phase      = shardstate.Phase
	Sealing    = shardstate.Sealing
	ShardLife  = shardstate.ShardLife
	ShardSpec  = shardstate.ShardSpec
	ShardState = shardstate.ShardState
	ShardTally = shardstate.ShardTally
)

// The phases and retention classes of a shard.
const (
	Prepared = shardstate.Prepared
	Open     = shardstate.Open
	Closed   = shardstate.Closed
	Deleting = shardstate.Deleting
	Moved    = shardstate.Moved

	ClassDay  = shardstate.ClassDay
	ClassWeek = shardstate.ClassWeek
	ClassLong = shardstate.ClassLong
	ClassRead = shardstate.ClassRead
)
