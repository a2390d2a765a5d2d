// Package slots holds the formats with which partitions move between key-value groups: the routing
// table, the commands of a move and the pages of rows that it copies. Package mover has the protocol.
package slots

import (
	"cmp"
	"encoding/binary"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/kv/internal/rowform"
)

const (
	tableName    = "kv/routes"
	tableVersion = 1
	// The size is fixed, so that the quota of documents cannot reject the write that ends a move.
	headerBytes = 1 + 8
	tableBytes  = headerBytes + 4*rowform.Slots
)

// Table says which group has each slot. It is immutable.
type Table struct {
	first, count uint32 // the initial groups
	version      uint32 // of the document; 0 if there is none
	changedMs    int64
	value        []byte
}

// ReadTable returns the table in a node's metadata, which may be stale. It allocates nothing.
func ReadTable(meta *metadata.Machine, kind uint8) (t Table) {
	t.first, t.count = meta.InitialGroups(kind)
	if d, ok := meta.Document(tableName); ok {
		// Ignoring a malformed table is safe: groups reject slots that they lack, and the mover finds them.
		if t.version, t.changedMs = d.Version, d.ChangedMs; len(d.Value) == tableBytes && d.Value[0] == tableVersion {
			t.value = d.Value
		}
	}
	return t
}

// InitialTable returns the table of a store in which nothing has moved.
func InitialTable(first, count uint32) Table { return Table{first: first, count: count} }

// InitialGroups returns the number of groups that the store began with. If it is 0, the store is unused
// and no slot has a group.
func (t Table) InitialGroups() int { return int(t.count) }

// ChangedMs returns the metadata's time when the table was written, or 0.
func (t Table) ChangedMs() int64 { return t.changedMs }

// Epoch returns a number that rises with every write of the table.
func (t Table) Epoch() uint64 {
	if t.value == nil {
		return 0
	}
	return binary.BigEndian.Uint64(t.value[1:])
}

// Group returns the group to which a slot is routed.
func (t Table) Group(slot uint32) uint32 {
	if t.value == nil {
		return t.home(slot)
	}
	return cmp.Or(binary.BigEndian.Uint32(t.value[headerBytes+4*slot:]), t.home(slot))
}

func (t Table) home(slot uint32) uint32 { return t.first + slot%max(t.count, 1) }

// State returns a group's state of a slot, given its Slot rows. Without a row, a group serves the slots
// that began there and has nothing of the others.
func (t Table) State(rows map[uint32]rowform.Slot, group, slot uint32) rowform.Slot {
	state, stored := rows[slot]
	if !stored && t.home(slot) != group {
		state.Phase = rowform.Absent
	}
	return state
}

// Next returns the table with a new epoch and the given routes, and the command that stores it on the
// condition that t is still current.
func (t Table) Next(epoch uint64, routes ...Route) (Table, metadata.Command) {
	next := Table{first: t.first, count: t.count, version: t.version + 1, value: make([]byte, tableBytes)}
	copy(next.value, t.value)
	next.value[0] = tableVersion
	binary.BigEndian.PutUint64(next.value[1:], epoch)
	for _, r := range routes {
		binary.BigEndian.PutUint32(next.value[headerBytes+4*r.Slot:], r.Group)
	}
	set := metadata.SetDocument{Name: tableName, Version: t.version, Value: next.value}
	if len(routes) == 0 { // a move must be able to abort during a backup
		return next, &set
	}
	return next, &metadata.Reroute{Document: set}
}

// Route pairs a slot with a group.
type Route struct {
	Slot  uint32 `json:"slot"`
	Group uint32 `json:"group"`
}
