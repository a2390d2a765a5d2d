package key

import "encoding/binary"

// Kinds of row in the space of the key-value store.
const (
	kvEvent  = 'e'
	kvItem   = 'i'
	kvOutbox = 'o'
)

// KVBounds returns the limits of a key-value group's items, outboxes and events.
func KVBounds(group uint32) (lo, hi []byte) { return bounds(grouped(spaceKV, group, 0)) }

// IsKV reports whether k belongs to a key-value group's items, outboxes or events.
func IsKV(k []byte) bool { return len(k) > 0 && k[0] == spaceKV }

// KVItem returns the key of an item. Like the other KV functions, it requires names of at most
// 255 bytes.
func KVItem(group uint32, partition string, item []byte) []byte {
	return append(kvPrefix(group, kvItem, partition, len(item)), item...)
}

// KVItemBounds returns the limits of a partition's items.
func KVItemBounds(group uint32, partition string) (lo, hi []byte) {
	return bounds(KVItem(group, partition, nil))
}

// ParseKVItem reverses KVItem. item aliases k.
func ParseKVItem(k []byte) (group uint32, partition string, item []byte, err error) {
	group, partition, item, ok := cutKVPrefix(k, kvItem)
	if !ok {
		return 0, "", nil, malformed("key-value item", k)
	}
	return group, partition, item, nil
}

// KVOutbox returns the key of the outbox that holds a partition's events for one stream.
func KVOutbox(group uint32, partition, stream string) []byte {
	return shortName(kvPrefix(group, kvOutbox, partition, 1+len(stream)), stream)
}

// KVOutboxBounds returns the limits of a group's outboxes.
func KVOutboxBounds(group uint32) (lo, hi []byte) {
	return bounds(append(grouped(spaceKV, group, 1), kvOutbox))
}

// ParseKVOutbox reverses KVOutbox.
func ParseKVOutbox(k []byte) (group uint32, partition, stream string, err error) {
	group, partition, rest, ok := cutKVPrefix(k, kvOutbox)
	stream, rest, named := cutShortName(rest)
	if !ok || !named || len(rest) != 0 {
		return 0, "", "", malformed("key-value outbox", k)
	}
	return group, partition, stream, nil
}

// KVEvent returns the key of an event in an outbox.
func KVEvent(group uint32, partition, stream string, event uint64) []byte {
	return u64(shortName(kvPrefix(group, kvEvent, partition, 1+len(stream)+8), stream), event)
}

// KVEventBounds returns the limits of the events in an outbox.
func KVEventBounds(group uint32, partition, stream string) (lo, hi []byte) {
	return bounds(shortName(kvPrefix(group, kvEvent, partition, 1+len(stream)), stream))
}

// ParseKVEvent reverses KVEvent.
func ParseKVEvent(k []byte) (group uint32, partition, stream string, event uint64, err error) {
	group, partition, rest, ok := cutKVPrefix(k, kvEvent)
	stream, rest, named := cutShortName(rest)
	if !ok || !named || len(rest) != 8 {
		return 0, "", "", 0, malformed("key-value event", k)
	}
	return group, partition, stream, binary.BigEndian.Uint64(rest), nil
}

// KVAllItemBounds returns the limits of the items of all partitions in a group.
func KVAllItemBounds(group uint32) (lo, hi []byte) {
	return bounds(append(grouped(spaceKV, group, 1), kvItem))
}

// KVPartitionEventBounds returns the limits of the events in all outboxes of a partition.
func KVPartitionEventBounds(group uint32, partition string) (lo, hi []byte) {
	return bounds(kvPrefix(group, kvEvent, partition, 0))
}

// KVPartitionOf returns the partition of an item, outbox or event, and the upper limit of that
// partition's rows of the same kind.
func KVPartitionOf(k []byte) (partition string, end []byte, err error) {
	if len(k) > groupPrefix {
		if group, partition, _, ok := cutKVPrefix(k, k[groupPrefix]); ok {
			_, end = bounds(kvPrefix(group, k[groupPrefix], partition, 0))
			return partition, end, nil
		}
	}
	return "", nil, malformed("key-value row", k)
}

func kvPrefix(group uint32, kind byte, partition string, room int) []byte {
	return shortName(append(grouped(spaceKV, group, 2+len(partition)+room), kind), partition)
}

func cutKVPrefix(k []byte, kind byte) (group uint32, partition string, rest []byte, ok bool) {
	if len(k) <= groupPrefix || k[0] != spaceKV || k[groupPrefix] != kind {
		return 0, "", nil, false
	}
	partition, rest, ok = cutShortName(k[groupPrefix+1:])
	return binary.BigEndian.Uint32(k[1:]), partition, rest, ok
}

// shortName appends a name after its length, so that no name is a prefix of another.
func shortName(dst []byte, name string) []byte {
	return append(append(dst, byte(len(name))), name...)
}

func cutShortName(b []byte) (name string, rest []byte, ok bool) {
	if len(b) == 0 || len(b) <= int(b[0]) {
		return "", nil, false
	}
	end := 1 + int(b[0])
	return string(b[1:end]), b[end:], true
}
