// Package shardstate defines what a data group knows about one shard. Package shardlog changes this
// state, and exports its types.
package shardstate

import (
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// Phase is where a shard is in its life. It only moves forward, except between Open and Moved.
type Phase uint8

// Phases. The zero Phase stands for a shard that the group does not know.
const (
	Prepared Phase = iota + 1 // known, takes no records yet
	Open                      // takes records
	Closed                    // resharded: readable until its records expire
	Deleting                  // gone for every reader, its blocks not yet all removed
	Moved                     // continued in another group; the records that it got here stay readable
)

func (p Phase) String() string {
	switch p {
	case Prepared:
		return "prepared"
	case Open:
		return "open"
	case Closed:
		return "closed"
	case Deleting:
		return "deleting"
	case Moved:
		return "moved"
	}
	return fmt.Sprintf("phase %d", uint8(p))
}

// ShardSpec is what a shard is prepared with.
type ShardSpec struct {
	ID             stream.ShardID `json:"ID"`
	CreatedSec     int64          `json:"CreatedSec"`     // orders the sequence numbers; may run ahead of the clock
	ArrivalFloorMs int64          `json:"ArrivalFloorMs"` // no record of the shard is stamped earlier
	RetentionHours uint32         `json:"RetentionHours"` // decides the retention class
	Sealing        Sealing        `json:"Sealing"`
	// UntilRead lets records go as soon as every consumer group that reads the shard has
	// done them. The others are kept for the retention, or for a day if there is no room.
	UntilRead bool `json:"UntilRead"`
}

// Retention classes. Shards of one retention class share segments.
const (
	ClassDay  uint8 = 0 // up to 24 hours
	ClassWeek uint8 = 1 // up to 7 days
	ClassLong uint8 = 2 // longer
	ClassRead uint8 = 3 // until they are read
)

// Class is the retention class of the shard's new blocks.
func (s ShardSpec) Class() uint8 {
	switch {
	case s.UntilRead:
		return ClassRead
	case s.RetentionHours <= 24:
		return ClassDay
	case s.RetentionHours <= 7*24:
		return ClassWeek
	}
	return ClassLong
}

// Sealing is how new records of a shard have to come: whoever fills blocks may not have
// heard yet that its stream is encrypted. It only moves forward.
type Sealing struct {
	Key   uint32 `json:"Key"`   // the least number of a data key that may seal them, 0 before there was one
	Ended bool   `json:"Ended"` // they may come plain again
}

// Takes tells whether blocks may be sealed with a data key of this number, 0 for plain.
func (s Sealing) Takes(keyNumber uint32) bool { return s.Ended || keyNumber >= s.Key }

// Precedes orders what a stream has asked for: a command that comes late changes nothing.
func Precedes(s, t Sealing) bool {
	return s.Key < t.Key || s.Key == t.Key && !s.Ended && t.Ended
}

// ShardState is a shard as its group knows it.
type ShardState struct {
	ShardLife
	ShardTally
}

// ShardLife is what commands and its first record have made of a shard.
type ShardLife struct {
	ShardSpec
	Phase         Phase           `json:"Phase"`
	FloorMs       int64           `json:"FloorMs"`       // records that arrived before it had expired when the retention was changed, and stay hidden
	OpenedMs      int64           `json:"OpenedMs"`      // stamp of the entry that opened it
	ClosedMs      int64           `json:"ClosedMs"`      // stamp of the entry that closed it
	MetaIndex     uint64          `json:"MetaIndex"`     // what Close named: the metadata index to wait for
	FirstPosition stream.Position `json:"FirstPosition"` // of its first record ever, 0 if it never had one
	EndPosition   stream.Position `json:"EndPosition"`   // of its last record in any group, when it was closed

	Move   *Move   `json:"Move,omitempty"` // nil unless it has left or entered this group
	Mirror *Mirror `json:"Mirror,omitempty"`
	Keep   *Keep   `json:"Keep,omitempty"`
}

// ShardTally is what each block changes of a shard. It covers only the records in this group.
type ShardTally struct {
	LastPosition  stream.Position `json:"LastPosition"`  // of its last record, 0 if it never had one
	LastArrivalMs int64           `json:"LastArrivalMs"` // stamp of its last record
	Records       uint64          `json:"Records"`       // ever stored
	Bytes         uint64          `json:"Bytes"`         // of data and keys of these records
}

// RetentionMs is the retention in milliseconds.
func (s ShardLife) RetentionMs() int64 { return int64(s.RetentionHours) * msPerHour }

// HorizonMs is the arrival before which a record is hidden at time nowMs.
func (s ShardLife) HorizonMs(nowMs int64) int64 { return max(nowMs-s.RetentionMs(), s.FloorMs) }

// UnreadMs is how long the unread records of an UntilRead shard stay even if there is no room for them.
const UnreadMs = 24 * msPerHour

const msPerHour = 3_600_000
