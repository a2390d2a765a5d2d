package state

import (
	"bytes"
	"hash/maphash"
)

// Keys assigns small integer ids to byte strings, so that the state of each key can live in plain
// slices. Unlike a Go map of pointers, it allocates nothing for a short key, and finding a key's
// state takes two dependent memory reads instead of five. The zero value is empty.
//
// Ids count up from 0 in order of insertion, and those of deleted keys are reused first.
type Keys struct {
	slots   []keySlot // linear probing; at most half full
	entries []keyEntry
	free    []uint32
}

type keySlot struct {
	hash    uint32
	entryNo uint32 // the id plus one, or 0 in an empty slot
}

type keyEntry struct {
	long   *[]byte // set if the key does not fit in short
	short  [23]byte
	length uint8
}

// The random seed defends against colliding keys. It affects only the slots, never an id.
var keySeed = maphash.MakeSeed()

// Hash returns the hash of a key, which differs between processes.
func Hash(key []byte) uint32 { return uint32(maphash.Bytes(keySeed, key)) }

// Len returns the number of keys.
func (k *Keys) Len() int { return len(k.entries) - len(k.free) }

// Key returns the key with the given id. It is valid until the key is deleted.
func (k *Keys) Key(id int) []byte {
	e := &k.entries[id]
	if e.long != nil {
		return *e.long
	}
	return e.short[:e.length]
}

// Find returns the id of key.
func (k *Keys) Find(key []byte) (id int, ok bool) {
	if len(k.slots) == 0 {
		return 0, false
	}
	slot := k.slots[k.probe(key, Hash(key))]
	return int(slot.entryNo) - 1, slot.entryNo != 0
}

// Insert returns the id of key, and adds a copy of the key if it is new.
func (k *Keys) Insert(m *Meter, key []byte) (id int, added bool) {
	if 2*k.Len() >= len(k.slots) {
		k.grow()
	}
	hash := Hash(key)
	slot := &k.slots[k.probe(key, hash)]
	if slot.entryNo != 0 {
		return int(slot.entryNo) - 1, false
	}
	m.Charge(keySize(key))
	id = len(k.entries)
	if last := len(k.free) - 1; last >= 0 {
		id, k.free = int(k.free[last]), k.free[:last]
	}
	Extend(&k.entries, id)
	if e := &k.entries[id]; len(key) > len(e.short) {
		e.long = new(bytes.Clone(key))
	} else {
		e.length = uint8(copy(e.short[:], key))
	}
	*slot = keySlot{hash: hash, entryNo: uint32(id + 1)}
	return id, true
}

// Delete removes the key with the given id.
func (k *Keys) Delete(m *Meter, id int) {
	key := k.Key(id)
	m.Refund(keySize(key))
	// Later slots move back into the gap unless that would put them before their home slot.
	gap, mask := k.probe(key, Hash(key)), uint32(len(k.slots)-1)
	for i := (gap + 1) & mask; k.slots[i].entryNo != 0; i = (i + 1) & mask {
		if (i-k.slots[i].hash)&mask >= (i-gap)&mask {
			k.slots[gap], gap = k.slots[i], i
		}
	}
	k.slots[gap], k.entries[id] = keySlot{}, keyEntry{}
	k.free = append(k.free, uint32(id))
}

// probe returns the slot of key, or the empty slot where it belongs.
func (k *Keys) probe(key []byte, hash uint32) uint32 {
	mask := uint32(len(k.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		slot := k.slots[i]
		if slot.entryNo == 0 || slot.hash == hash && bytes.Equal(k.Key(int(slot.entryNo)-1), key) {
			return i
		}
	}
}

func (k *Keys) grow() {
	slots := make([]keySlot, max(8, 2*len(k.slots)))
	mask := uint32(len(slots) - 1)
	for _, slot := range k.slots {
		if slot.entryNo == 0 {
			continue
		}
		i := slot.hash & mask
		for slots[i].entryNo != 0 {
			i = (i + 1) & mask
		}
		slots[i] = slot
	}
	k.slots = slots
}

func keySize(key []byte) int {
	size := SlotSize[keyEntry]() + 2*SlotSize[keySlot]()
	if len(key) > len(keyEntry{}.short) {
		size += SlotSize[[]byte]() + len(key)
	}
	return size
}
