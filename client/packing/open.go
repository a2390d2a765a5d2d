package packing

import (
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// Record is a deaggregated and decompressed record, as it was passed to the producer.
type Record struct {
	client.StoredRecord // all records in a container share its sequence number
	// Place is the record's index within its container, from 0. Sequence and Place together
	// identify and order the records of a shard.
	Place int
}

// Open returns the records that a stored record holds, decompressed: many if it is a container,
// otherwise itself. It returns an error if one cannot be decompressed.
//
// Open holds all of them in memory, and a container can expand greatly: a few hundred bytes can
// decompress to 10 MiB, and a container has room for thousands of those. If the producers are not
// trusted, use Split with Decompress to read one record at a time.
func Open(r client.StoredRecord) ([]Record, error) {
	inner, ok := Split(r.Data)
	if !ok {
		inner = []stream.Record{{PartitionKey: r.PartitionKey, Data: r.Data}}
	}
	out := make([]Record, len(inner))
	for i := range inner {
		data, err := Decompress(inner[i].Data)
		if err != nil {
			return nil, err
		}
		out[i] = Record{StoredRecord: r, Place: i}
		out[i].PartitionKey, out[i].Data = inner[i].PartitionKey, data
	}
	return out, nil
}
