package packing

import (
	"bytes"
	"crypto/md5"
	"errors"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// A container is the magic, a message, and the MD5 of the message.
var magic = []byte{0xf3, 0x89, 0x9a, 0xc2}

const (
	// Fields of the message, and of the records in it.
	keyTable, hashTable, recordList = 1, 2, 3
	keyIndex, hashIndex, recordData = 1, 2, 3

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
	out := append(make([]byte, 0, size), magic...)
	keys, hashes := table{keyTable, make(map[string]uint64, 8)}, table{hashTable, map[string]uint64{}}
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
		out = protowire.AppendVarint(protowire.AppendTag(out, recordList, protowire.BytesType), uint64(n))
		out = protowire.AppendVarint(protowire.AppendTag(out, keyIndex, protowire.VarintType), places[i].key)
		if r.ExplicitHashKey != nil {
			out = protowire.AppendVarint(protowire.AppendTag(out, hashIndex, protowire.VarintType), places[i].hash)
		}
		out = protowire.AppendBytes(protowire.AppendTag(out, recordData, protowire.BytesType), r.Data)
	}
	sum := md5.Sum(out[len(magic):])
	return append(out, sum[:]...)
}

// mostPacked is how many records a container can have: ten times as many as the producers of
// Amazon and Runnel put into one. Each takes memory, though it may have only two bytes.
const mostPacked = 1 << 20

// maxKeyBytes is the size of the longest partition key, 256 characters. A container stores a key
// once, but readers repeat it for each record.
const maxKeyBytes = 256 * utf8.UTFMax

// Split returns the records of a container; their data aliases it. ok is false if data is not a
// container, is corrupt, has more than 1,048,576 records or keys, or has a key of more than
// 1,024 bytes. The caller then treats data as one ordinary record.
func Split(data []byte) (records []stream.Record, ok bool) {
	message, ok := messageOf(data)
	if !ok {
		return nil, false
	}
	keyCount, recordCount, ok := measure(message)
	if !ok {
		return nil, false
	}
	keys := make([]string, 0, keyCount)
	_ = fields(message, func(num protowire.Number, _ uint64, b []byte) { // measure has checked it
		if num == keyTable {
			keys = append(keys, string(b))
		}
	})
	records = make([]stream.Record, 0, recordCount)
	_ = fields(message, func(num protowire.Number, _ uint64, b []byte) {
		if num == recordList && ok {
			var key uint64
			var data []byte
			if key, data, ok = decodeRecord(b, keyCount); ok {
				records = append(records, stream.Record{PartitionKey: keys[key], Data: data})
			}
		}
	})
	if !ok {
		return nil, false
	}
	return records, true
}

// measure counts the keys and records of a message, and checks the limits before anything is allocated.
func measure(message []byte) (keys, records int, ok bool) {
	ok = true
	err := fields(message, func(num protowire.Number, _ uint64, b []byte) {
		switch num {
		case keyTable:
			keys++
			ok = ok && len(b) <= maxKeyBytes && utf8.Valid(b)
		case recordList:
			records++
		}
	})
	return keys, records, ok && err == nil && records > 0 && max(keys, records) <= mostPacked
}

// decodeRecord returns a record's data and the index of its key in a table of keyCount keys.
func decodeRecord(message []byte, keyCount int) (key uint64, data []byte, ok bool) {
	err := fields(message, func(num protowire.Number, v uint64, b []byte) {
		switch num {
		case keyIndex:
			key = v
		case recordData:
			data = b
		}
	})
	return key, data, err == nil && key < uint64(keyCount)
}

var errMalformed = errors.New("malformed message")

// fields tells the numbers and the bytes of a message.
func fields(msg []byte, each func(num protowire.Number, v uint64, b []byte)) error {
	for len(msg) > 0 {
		num, typ, n := protowire.ConsumeTag(msg)
		if n < 0 {
			return errMalformed
		}
		msg = msg[n:]
		var v uint64
		var b []byte
		switch typ {
		case protowire.VarintType:
			v, n = protowire.ConsumeVarint(msg)
		case protowire.BytesType:
			b, n = protowire.ConsumeBytes(msg)
		default:
			n = protowire.ConsumeFieldValue(num, typ, msg)
		}
		if n < 0 {
			return errMalformed
		}
		each(num, v, b[:len(b):len(b)])
		msg = msg[n:]
	}
	return nil
}

// Count returns the number of records in a container without allocating them, or 0 if Split
// would reject data.
func Count(data []byte) int {
	message, ok := messageOf(data)
	if !ok {
		return 0
	}
	keys, records, ok := measure(message)
	_ = fields(message, func(num protowire.Number, _ uint64, b []byte) { // measure has checked it
		if num == recordList && ok {
			_, _, ok = decodeRecord(b, keys)
		}
	})
	if !ok {
		return 0
	}
	return records
}

// messageOf returns the message of a container whose checksum matches.
func messageOf(data []byte) (message []byte, ok bool) {
	if len(data) < ContainerOverhead || !bytes.HasPrefix(data, magic) {
		return nil, false
	}
	message, sum := data[len(magic):len(data)-md5.Size], data[len(data)-md5.Size:]
	own := md5.Sum(message)
	return message, bytes.Equal(own[:], sum)
}
