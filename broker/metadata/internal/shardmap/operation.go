package shardmap

import "fmt"

// Status is where a stream is in its life.
type Status uint8

// Statuses of a stream.
const (
	Creating Status = iota + 1
	Active
	Updating
	Deleting
)

func (s Status) String() string {
	switch s {
	case Creating:
		return "CREATING"
	case Active:
		return "ACTIVE"
	case Updating:
		return "UPDATING"
	case Deleting:
		return "DELETING"
	}
	return fmt.Sprintf("status %d", uint8(s))
}

// OpKind is what is being done to a stream.
type OpKind uint8

// Operations. A stream has at most one.
const (
	OpCreate OpKind = iota + 1
	OpDelete
	OpReshard
	OpRetention
	OpConfigure // its settings have changed; only the delay is left
	// OpRescale is a round of splits or merges of the cluster's own. The stream stays
	// ACTIVE; what its owner asks for waits for the end of the round.
	OpRescale
	// OpSeal begins or changes the encryption of new records: their groups have to refuse
	// those that come otherwise. OpUnseal ends it: they have to take plain ones before
	// anybody sends them.
	OpSeal
	OpUnseal
	// OpMove moves the shards that have a MovingTo. Like OpRescale, it leaves the stream ACTIVE.
	OpMove
	// OpRole tells the open shards who may write to them. The stream stays ACTIVE, and First is the role's epoch.
	OpRole
	// OpKeep sends the stream's Kept to its shards. After an undelete, or if Hours is the retention to restore, the
	// stream is UPDATING. After a purge of hidden records it stays ACTIVE.
	OpKeep
)

// Step is how far an operation is. It is what a reconciler that starts afresh
// has to do first; everything it may have done before may be done again.
type Step uint8

// Steps of operations.
const (
	// StepOpen: the shards of the round are in the map (create: will be); their
	// groups have to prepare and open them.
	StepOpen Step = iota + 1
	// StepPlan: the next round of a change of the shard count has to be planned.
	StepPlan
	// StepClose: children are planned. Their groups have to prepare them, then
	// the parents' groups close these, then the map flips.
	StepClose
	// StepData: the data groups have to be told (retention, encryption, deletion).
	StepData
	// StepFinish: all is done, the stream waits for its life-cycle delay.
	StepFinish
)

// Operation is work that a stream waits for.
type Operation struct {
	Kind  OpKind
	Step  Step
	DueMs int64 // the operation does not end earlier
	// Target is the shard count of UpdateShardCount, 0 for a single split or merge.
	Target uint32
	// First and Count are the indexes of the round's children.
	First, Count uint32
	Hours        uint32 // the retention to come
}
