package kv

import "github.com/runnel-io/runnel/stream"

// A packed event holds several records with one partition key. It is stored, routed and deleted as
// one row, which costs much less than a row for each. Its own partition key is empty.
const (
	// MaxPackedRecords is the most records that Pack puts into one event.
	MaxPackedRecords = 50
	maxPackedBytes   = 16 << 10
)

// Pack returns events that put records into a stream. Small consecutive records with the same
// partition key share an event, and still arrive as separate records.
func Pack(streamName string, records []stream.Record) []Event {
	var events []Event
	for len(records) > 0 {
		first, n := records[0], 1
		for size := first.Size(); n < min(len(records), MaxPackedRecords) && records[n].PartitionKey == first.PartitionKey; n++ {
			if size += records[n].Size(); size > maxPackedBytes {
				break
			}
		}
		event := Event{streamName, first.PartitionKey, first.Data}
		if n > 1 || first.PartitionKey == "" { // data without a key must not pass for a packed event
			var e encoder
			e.string(first.PartitionKey)
			encodeList(&e, records[:n], func(r stream.Record) { e.bytes(r.Data) })
			event.PartitionKey, event.Data = "", e.b
		}
		events, records = append(events, event), records[n:]
	}
	return events
}

// unpack appends the records of an event to dst. They share its data. ok is false if it is malformed.
func unpack(dst []stream.Record, event stream.Record) (records []stream.Record, ok bool) {
	if event.PartitionKey != "" {
		return append(dst, event), true
	}
	d := newDecoder(event.Data)
	partitionKey, n := d.Text(), d.AtMost(MaxPackedRecords)
	for range n {
		dst = append(dst, stream.Record{PartitionKey: partitionKey, Data: d.Borrow()})
	}
	return dst, n > 0 && d.finish() == nil
}

func recordBytes(records []stream.Record) (bytes int) {
	for _, r := range records {
		bytes += r.Size()
	}
	return bytes
}
