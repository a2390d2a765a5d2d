package mover

import (
	"strings"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// The calls that the mover makes and package kv serves. Names and JSON fields are wire format.
var (
	// CallReport asks a group's leader what the group has.
	CallReport = cluster.Call[uint32, Report]{Name: "kv.slots", Idempotent: true}
	// CallSize asks it for the size of a slot, counted up to just above MaxSlotBytes.
	CallSize = cluster.Call[slots.Route, int]{Name: "kv.slot-size", Idempotent: true}
	// CallStep has it apply a command.
	CallStep = cluster.Call[Step, slots.Mark]{Name: "kv.slot-step", Idempotent: true}
	// CallPage asks it for rows of a fenced slot.
	CallPage = cluster.Call[PageRequest, slots.Page]{Name: "kv.slot-page", Idempotent: true}
	// CallApplied asks any node whether its metadata has a route and, if it should have a replica of that
	// group, whether the replica has opened the slot.
	CallApplied = cluster.Call[Opening, bool]{Name: "kv.slot-applied", Idempotent: true}
)

// Step is a command for a group.
type Step struct {
	Group   uint32        `json:"group"`
	Command slots.Command `json:"command"`
}

// PageRequest selects a page of a slot, which must be fenced in Epoch.
type PageRequest struct {
	slots.Route

	Epoch uint64 `json:"epoch"`
	Start []byte `json:"start"`
}

// Opening says that a group has opened a slot in an epoch.
type Opening struct {
	slots.Route

	Epoch uint64 `json:"epoch"`
	// Revision, if set, also says that the group serves the slot and has reached that revision.
	Revision uint64 `json:"revision,omitempty"`
}

// Report is what a group has, by slot.
type Report struct {
	Slots      map[uint32]rowform.Slot `json:"slots"`
	Partitions map[uint32]Counts       `json:"partitions"` // those that have items
}

// Counts are numbers of partitions by family.
type Counts map[string]int

// ReadReport returns the report of a group.
func ReadReport(from storage.Reader, group uint32) (r Report, err error) {
	if r.Slots, err = rowform.LoadSlots(from, group); err != nil {
		return r, err
	}
	r.Partitions = map[uint32]Counts{}
	return r, slots.EachPartition(from, rowform.Span(key.KVAllItemBounds(group)), r.count)
}

func (r Report) count(partition string) {
	slot := rowform.SlotOf(partition)
	if r.Partitions[slot] == nil {
		r.Partitions[slot] = Counts{}
	}
	r.Partitions[slot][familyOf(partition)]++
}

// familyOf returns what the names of partitions with the same kind of work share: the first segment and
// the number of segments. So "sql/run/1" is in "sql/*/*", and "sql/apps" is not.
func familyOf(partition string) string {
	service, _, _ := strings.Cut(partition, "/")
	return service + strings.Repeat("/*", strings.Count(partition, "/"))
}
