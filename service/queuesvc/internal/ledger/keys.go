package ledger

import (
	"encoding/binary"
	"strconv"

	"github.com/runnel-io/runnel/kv"
)

// Partitions is the number of partitions that all queues share. It is part of the format.
const Partitions = 16

// The kinds of rows, which follow the queue's ID in a key.
const (
	rowHead byte = iota + 1
	rowShard
	rowPage
	rowParked
)

const idBytes = 8

// Keys is a queue's ID, from which the keys of its rows follow.
type Keys uint64

// KeysOf returns the queue that a row belongs to.
func KeysOf(key []byte) (Keys, bool) {
	if len(key) <= idBytes || key[idBytes] > rowParked {
		return 0, false
	}
	return Keys(binary.BigEndian.Uint64(key)), true
}

// Partition returns the partition of the queue's rows.
func (k Keys) Partition() kv.Partition {
	return kv.Partition("queues/" + strconv.Itoa(int(k%Partitions)))
}

// Head returns the key of the row that every transaction writes.
func (k Keys) Head() []byte { return k.prefix(rowHead) }

// All returns the range of all rows.
func (k Keys) All() kv.Range { return kv.Range{Start: k.prefix(0), End: k.prefix(0xff)} }

// Resident returns the range of the rows that Load takes.
func (k Keys) Resident() kv.Range { return kv.Range{Start: k.Head(), End: k.prefix(rowParked)} }

// Shards returns the range of the rows from which Load takes the cursors.
func (k Keys) Shards() kv.Range { return kv.Prefix(k.prefix(rowShard)) }

// Parked returns the range of a lane's parked rows.
func (k Keys) Parked(in Lane) kv.Range { return kv.Prefix(append(k.prefix(rowParked), byte(in))) }

func (k Keys) prefix(kind byte) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 32), uint64(k)), kind)
}

func (k Keys) shard(index uint32) []byte {
	return binary.BigEndian.AppendUint32(k.prefix(rowShard), index)
}

func (k Keys) page(kind byte, in Lane, index uint32, number uint64) []byte {
	key := binary.BigEndian.AppendUint32(append(k.prefix(kind), byte(in)), index)
	return binary.BigEndian.AppendUint64(key, number)
}

func (k Keys) parkedRow(p *Page, serial uint64) []byte {
	return binary.BigEndian.AppendUint64(k.page(rowParked, p.lane, p.shard.index, p.number), serial)
}
