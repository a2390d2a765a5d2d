package rowform

import (
	"encoding/binary"
	"hash/crc32"
	"strings"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Slots is the number of slots into which partitions are hashed. It is part of the format. The
// number of initial groups divides it, so all partitions of a slot begin in the same group.
const Slots = 1024

// SlotOf returns the slot of a partition.
func SlotOf[P ~string](partition P) uint32 {
	return crc32.Checksum([]byte(partition), castagnoli) % Slots
}

// Phase says what a group has of a slot.
type Phase uint8

// The values are stored.
const (
	Serving   Phase = iota // all rows, which it reads, writes and relays
	Fenced                 // all rows as of some moment, which cannot change
	Receiving              // some rows
	Absent                 // no rows
)

// Slot is a group's state of a slot that a move has involved.
type Slot struct {
	Phase Phase `json:"phase"`
	// Epoch is that of the last command. Commands of earlier epochs are rejected.
	Epoch uint64 `json:"epoch"`
	// Opened is the epoch in which these rows were last opened for writes, here or in the group that they
	// were copied from. Of two copies, the one with the greater value is newer.
	Opened uint64 `json:"opened"`
}

// Complete reports whether the group has a whole copy of the slot.
func (r Slot) Complete() bool { return r.Phase == Serving || r.Phase == Fenced }

func (r *Slot) Encode(e *Encoder) {
	e.Uint(uint64(r.Phase))
	e.Uint(r.Epoch)
	e.Uint(r.Opened)
}

func (r *Slot) Decode(d *Decoder) { *r = Slot{Phase(d.AtMost(uint64(Absent))), d.Uint64(), d.Uint64()} }

const slotPrefix = "kv/slot/"

// SlotKey returns the key of a Slot row.
func SlotKey(group, slot uint32) []byte {
	return binary.BigEndian.AppendUint16(key.GroupState(group, slotPrefix), uint16(slot))
}

func parseSlotKey(k []byte) (slot uint32, ok bool) {
	_, name, err := key.ParseGroupState(k)
	number, ok := strings.CutPrefix(name, slotPrefix)
	if err != nil || !ok || len(number) != 2 {
		return 0, false
	}
	slot = uint32(binary.BigEndian.Uint16([]byte(number)))
	return slot, slot < Slots
}

// LoadSlots returns a group's Slot rows by slot.
func LoadSlots(from storage.Reader, group uint32) (map[uint32]Slot, error) {
	all := map[uint32]Slot{}
	err := Scan(from, Span(SlotKey(group, 0), SlotKey(group, Slots)), false, func(k, v []byte) error {
		var r Slot
		err := Decode(k, v, &r) // its checksum covers the key
		slot, _ := parseSlotKey(k)
		all[slot] = r
		return err
	})
	return all, err
}
