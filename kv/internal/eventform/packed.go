// Package eventform encodes the two special forms of an outbox's event: packed and sealed. Both have
// an empty partition key, which no record can have. docs/internals/formats/kv.md describes them.
package eventform

import (
	"encoding/binary"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// A packed event holds several records with one partition key. It is stored, routed and deleted as
// one row, which costs much less than a row for each.
const (
	MaxPackedRecords = 50
	MaxPackedBytes   = 16 << 10
)

// Pack returns an event for as many of the first records as can share one, and their number.
func Pack(records []stream.Record) (event stream.Record, n int) {
	first, n := records[0], 1
	for size := first.Size(); n < min(len(records), MaxPackedRecords) && records[n].PartitionKey == first.PartitionKey; n++ {
		if size += records[n].Size(); size > MaxPackedBytes {
			break
		}
	}
	if n == 1 && first.PartitionKey != "" { // data without a key must not pass for a packed event
		return first, n
	}
	data := binary.AppendUvarint(appendField(nil, first.PartitionKey), uint64(n))
	for _, r := range records[:n] {
		data = appendField(data, r.Data)
	}
	return stream.Record{Data: data}, n
}

func appendField[T string | []byte](dst []byte, field T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

// Unpack appends the records of an event to dst. They share its data. ok is false if it is
// malformed or sealed.
func Unpack(dst []stream.Record, event stream.Record) (records []stream.Record, ok bool) {
	if event.PartitionKey != "" {
		return append(dst, event), true
	}
	r := varint.NewReader(event.Data)
	partitionKey, n := r.Text(), r.AtMost(MaxPackedRecords)
	for range n {
		dst = append(dst, stream.Record{PartitionKey: partitionKey, Data: r.Borrow()})
	}
	return dst, n > 0 && !r.Failed() && r.Len() == 0
}

// Size returns the sum of the records' sizes.
func Size(records []stream.Record) (bytes int) {
	for _, r := range records {
		bytes += r.Size()
	}
	return bytes
}
