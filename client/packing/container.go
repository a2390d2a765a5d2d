package packing

import (
	"crypto/md5"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/packed"
	"github.com/runnel-io/runnel/stream"
)

const (
	// MaxOverhead is the maximum number of bytes that a record adds to a container, in addition to
	// its key and data.
	MaxOverhead = 32
	// ContainerOverhead is the fixed size of a container in bytes, excluding its records.
	ContainerOverhead = 4 + md5.Size
	// HashOverhead is the maximum number of bytes that an ExplicitHashKey adds: 39 digits plus
	// framing.
	HashOverhead = 48
)

// table numbers what records share.
type table struct {
	field  protowire.Number
	places map[string]uint64
}

// add returns the message with a value in the table, and its place there.
func (t *table) add(out []byte, value string) ([]byte, uint64) {
	place, known := t.places[value]
	if !known {
		place = uint64(len(t.places))
		t.places[value] = place
		out = protowire.AppendString(protowire.AppendTag(out, t.field, protowire.BytesType), value)
	}
	return out, place
}

// Join aggregates one or more records and returns the data of the container. Repeated partition
// keys are stored once. All records must belong to one shard, and the caller must put the container
// with a key that maps to that shard.
//
// Set ExplicitHashKey on any record whose partition key does not map to that shard. The Kinesis
// Client Library drops records that do not belong to the shard it is reading.
func Join(records []client.Record) []byte {
	size := ContainerOverhead
	for _, r := range records {
		size += r.Size() + MaxOverhead
		if r.ExplicitHashKey != nil {
			size += HashOverhead
		}
	}
	out := append(make([]byte, 0, size), packed.Magic...)
	keys, hashes := table{packed.KeyTable, make(map[string]uint64, 8)}, table{packed.HashTable, map[string]uint64{}}
	places := make([]struct{ key, hash uint64 }, len(records))
	for i, r := range records {
		out, places[i].key = keys.add(out, r.PartitionKey)
		if r.ExplicitHashKey != nil {
			out, places[i].hash = hashes.add(out, r.ExplicitHashKey.String())
		}
	}
	for i, r := range records {
		n := 1 + protowire.SizeVarint(places[i].key) + 1 + protowire.SizeBytes(len(r.Data))
		if r.ExplicitHashKey != nil {
			n += 1 + protowire.SizeVarint(places[i].hash)
		}
		out = protowire.AppendVarint(protowire.AppendTag(out, packed.RecordList, protowire.BytesType), uint64(n))
		out = protowire.AppendVarint(protowire.AppendTag(out, packed.KeyIndex, protowire.VarintType), places[i].key)
		if r.ExplicitHashKey != nil {
			out = protowire.AppendVarint(protowire.AppendTag(out, packed.HashIndex, protowire.VarintType), places[i].hash)
		}
		out = protowire.AppendBytes(protowire.AppendTag(out, packed.RecordData, protowire.BytesType), r.Data)
	}
	sum := md5.Sum(out[len(packed.Magic):])
	return append(out, sum[:]...)
}

// Split returns the records of a container; their data aliases it. ok is false if data is not a
// container, is corrupt, has more than 1,048,576 records or keys, or has a key of more than
// 1,024 bytes. The caller then treats data as one ordinary record.
func Split(data []byte) (records []stream.Record, ok bool) {
	a, ok := packed.ParseAggregate(data)
	if !ok {
		return nil, false
	}
	records = make([]stream.Record, 0, a.Len())
	for key, data := range a.All() {
		records = append(records, stream.Record{PartitionKey: key, Data: data})
	}
	return records, true
}

// Count returns the number of records in a container without allocating them, or 0 if Split
// would reject data.
func Count(data []byte) int {
	a, _ := packed.ParseAggregate(data)
	return a.Len()
}
