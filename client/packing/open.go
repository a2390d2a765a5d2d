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

// maxOpened bounds the result of Open: a few hundred bytes can decompress to 10 MiB, and a
// container has room for thousands of those.
const maxOpened = 64 << 20

// Open returns the records that a stored record holds, decompressed: many if it is a container,
// otherwise itself. It returns an error if one cannot be decompressed, or if together they exceed
// 64 MiB. Split and Decompress read such a container one record at a time.
func Open(r client.StoredRecord) ([]Record, error) {
	inner, ok := Split(r.Data)
	if !ok {
		inner = []stream.Record{{PartitionKey: r.PartitionKey, Data: r.Data}}
	}
	out := make([]Record, len(inner))
	size := 0
	for i := range inner {
		data, err := Decompress(inner[i].Data)
		if err != nil {
			return nil, err
		}
		if size += len(data); size > maxOpened {
			return nil, stream.Errorf(stream.CodeInvalidArgument, "record %s expands to more than %d MiB; read it with Split and Decompress", r.Sequence, maxOpened>>20)
		}
		out[i] = Record{StoredRecord: r, Place: i}
		out[i].PartitionKey, out[i].Data = inner[i].PartitionKey, data
	}
	return out, nil
}
