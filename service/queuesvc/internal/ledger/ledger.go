// Package ledger is the delivery state of one queue, and its rows. It uses no clock and does no I/O.
//
// Each shard has a cursor. Records at or after it have never been received. A record before it is
// finished unless a span covers it:
//
//	acknowledged   in flight    acknowledged   dead    | backlog
//	.............. [==span==] ................ [span]  ^ cursor
//
// The spans of 256 consecutive positions form a page, which is one row. Spans that are in flight
// stay in memory. Visible ones are parked once there are too many: they then exist only as rows,
// until the caller reads them back with Unpark.
package ledger

import (
	"container/list"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// Lane separates the records of normal delivery from dead letters.
type Lane uint8

// The lanes. Their numbers are stored.
const (
	Live Lane = iota
	Dead
)

// Lanes lists all lanes.
var Lanes = [...]Lane{Live, Dead}

// MaxInFlight returns how many of a lane's records can be in flight at once.
func (l Lane) MaxInFlight() int {
	if l == Dead {
		return 20_000
	}
	return 120_000
}

const (
	// maxSpans bounds the spans in memory, so that all pages together fit into one transaction.
	maxSpans = 160_000
	// fullRows is the number of changed rows at which a transaction takes no more requests. It leaves
	// room below kv.MaxTxnOperations for the last request and for parking.
	fullRows = 2000
)

// Totals counts records since the queue was created.
type Totals struct {
	Received, Redelivered, Acknowledged, DeadLettered, Restored, Discarded, Expired uint64
}

// Head is the state that every transaction writes.
type Head struct {
	Secret  [16]byte // authenticates receipt handles
	ClockMs int64    // the queue's own clock, to which deadlines refer; always positive
	WallMs  int64    // the dispatcher's wall clock at ClockMs
	Serial  uint64   // the last number given to a delivery or a parked row
	Totals
}

// Ledger is the state of a queue. It is not safe for concurrent use.
type Ledger struct {
	Head
	// MaxReceives is the number of receives after which a record is dead-lettered, or 0 for never.
	MaxReceives uint32
	// ParkAbove is how many visible spans each lane keeps in memory.
	ParkAbove int

	keys   Keys
	shards map[uint32]*shard
	lanes  [2]lane
	timers timers
	spans  int

	// The changes since the last Flush.
	dirtyPages  []*Page
	dirtyShards []*shard
	unparked    map[string]bool // keys of rows
}

type shard struct {
	index    uint32
	next     stream.Position
	oldestMs int64     // no unfinished record arrived earlier
	parked   [2]uint64 // records
	// parkedDelivery is at least the delivery of every parked span. A record's delivery only grows,
	// so the record of a later receipt is not parked.
	parkedDelivery uint64

	pages    [2]map[uint64]*Page
	resident int // records
	dirty    bool
	dropped  bool
}

func (s *shard) unfinished() bool { return s.resident > 0 || s.parked != [2]uint64{} }

type lane struct {
	ready             list.List // the pages with visible spans, in the order of their next turns
	inFlight, visible int       // records in memory
	visibleSpans      int
	parked            uint64 // records
}

// New returns the ledger of a queue that has delivered nothing.
func New(keys Keys) *Ledger {
	return &Ledger{ParkAbove: defaultParkAbove, keys: keys, shards: map[uint32]*shard{}, unparked: map[string]bool{}}
}

func (l *Ledger) shard(index uint32) *shard {
	s := l.shards[index]
	if s == nil {
		s = &shard{index: index}
		l.shards[index] = s
	}
	return s
}

func (l *Ledger) touchShard(s *shard) {
	if !s.dirty {
		s.dirty, l.dirtyShards = true, append(l.dirtyShards, s)
	}
}

func (l *Ledger) changedRows() int { return len(l.dirtyPages) + len(l.dirtyShards) + len(l.unparked) }

// Dirty reports whether Flush has anything to write besides the head.
func (l *Ledger) Dirty() bool { return l.changedRows() > 0 || l.overfull(Live) || l.overfull(Dead) }

// Full reports whether the ledger must be flushed before it serves another request.
func (l *Ledger) Full() bool { return l.changedRows() >= fullRows }

// Spans returns the number of spans in memory.
func (l *Ledger) Spans() int { return l.spans }

// InFlight returns the number of records whose visibility timeout is running.
func (l *Ledger) InFlight(in Lane) uint64 { return uint64(l.lanes[in].inFlight) }

// Visible returns the number of records that have been received before and can be received again.
func (l *Ledger) Visible(in Lane) uint64 { return uint64(l.lanes[in].visible) + l.lanes[in].parked }

// Room returns how many more records can be put in flight.
func (l *Ledger) Room(in Lane) int {
	return max(0, min(in.MaxInFlight()-l.lanes[in].inFlight, maxSpans-l.spans))
}

// Cursors returns the position after the last received record of each shard that has one.
func (l *Ledger) Cursors() map[uint32]stream.Position {
	cursors := make(map[uint32]stream.Position, len(l.shards))
	for index, s := range l.shards {
		cursors[index] = s.next
	}
	return cursors
}

// Shards returns the indexes of the shards that have a cursor, in order.
func (l *Ledger) Shards() []uint32 { return slices.Sorted(maps.Keys(l.shards)) }
