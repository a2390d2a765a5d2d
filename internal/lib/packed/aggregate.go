// Package packed reads the two forms in which producers pack records: aggregates in the format of the
// Kinesis Producer Library, and marked zstd frames. Package client/packing is its public face; nodes
// use it to look inside records.
package packed

import (
	"bytes"
	"crypto/md5"
	"errors"
	"iter"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Magic begins an aggregate. A protobuf message and the MD5 of that message follow.
const Magic = "\xf3\x89\x9a\xc2"

// Fields of an aggregate's message, and of the records in it.
const (
	KeyTable, HashTable, RecordList = 1, 2, 3
	KeyIndex, HashIndex, RecordData = 1, 2, 3
)

const (
	// MaxRecords is how many records an aggregate can have: ten times as many as the producers of
	// Amazon and Runnel put into one. Each takes memory, though it may have only two bytes.
	MaxRecords = 1 << 20
	// MaxKeyBytes is the size of the longest partition key, 256 characters. An aggregate stores a key
	// once, but readers repeat it for each record.
	MaxKeyBytes = 256 * utf8.UTFMax
)

// Aggregate is a valid aggregate. It aliases the data that it was parsed from.
type Aggregate struct {
	message       []byte
	keys, records int
	fields        int
}

// ParseAggregate checks an aggregate without allocating memory. It returns false if data is not one,
// is corrupt, or exceeds a limit.
func ParseAggregate(data []byte) (Aggregate, bool) {
	if len(data) < len(Magic)+md5.Size || string(data[:len(Magic)]) != Magic {
		return Aggregate{}, false
	}
	a := Aggregate{message: data[len(Magic) : len(data)-md5.Size]}
	if sum := md5.Sum(a.message); !bytes.HasSuffix(data, sum[:]) {
		return Aggregate{}, false
	}
	ok, lastKey := true, uint64(0)
	count, err := fields(a.message, func(num protowire.Number, _ uint64, b []byte) {
		switch num {
		case KeyTable:
			a.keys++
			ok = ok && len(b) <= MaxKeyBytes && utf8.Valid(b)
		case RecordList:
			a.records++
			key, _, inner, err := decodeRecord(b)
			a.fields += inner
			ok, lastKey = ok && err == nil, max(lastKey, key)
		}
	})
	a.fields += count
	if !ok || err != nil || a.records == 0 || lastKey >= uint64(a.keys) || max(a.keys, a.records) > MaxRecords {
		return Aggregate{fields: a.fields}, false
	}
	return a, true
}

// Len returns the number of records.
func (a Aggregate) Len() int { return a.records }

// Fields returns how many protobuf fields ParseAggregate has read, even if it failed. The time that
// parsing takes depends on this more than on the size.
func (a Aggregate) Fields() int { return a.fields }

// All yields the partition key and the data of each record.
func (a Aggregate) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		keys, more := make([]string, 0, a.keys), true
		_, _ = fields(a.message, func(num protowire.Number, _ uint64, b []byte) { // ParseAggregate has checked it
			if num == KeyTable {
				keys = append(keys, string(b))
			}
		})
		_, _ = fields(a.message, func(num protowire.Number, _ uint64, b []byte) {
			if num == RecordList && more {
				key, data, _, _ := decodeRecord(b)
				more = yield(keys[key], data)
			}
		})
	}
}

// decodeRecord returns the index of a record's key, its data and the number of its fields.
func decodeRecord(message []byte) (key uint64, data []byte, count int, err error) {
	count, err = fields(message, func(num protowire.Number, v uint64, b []byte) {
		switch num {
		case KeyIndex:
			key = v
		case RecordData:
			data = b
		}
	})
	return key, data, count, err
}

var errMalformed = errors.New("malformed message")

// fields calls each for every field of a message, and counts them. Each byte of a group counts as a field.
func fields(msg []byte, each func(num protowire.Number, v uint64, b []byte)) (count int, _ error) {
	for len(msg) > 0 {
		num, typ, n := protowire.ConsumeTag(msg)
		if n < 0 {
			return count + len(msg), errMalformed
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
			count += max(0, n)
		}
		if n < 0 {
			return count + len(msg), errMalformed
		}
		each(num, v, b[:len(b):len(b)])
		msg, count = msg[n:], count+1
	}
	return count, nil
}
