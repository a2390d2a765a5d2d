package delivery

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// maxExpanded is how many bytes one record of the stream may expand to. A few hundred bytes can
// be the compressed form of 10 MiB, a container has room for thousands of those, and a batch
// cannot end inside a container. The records and parts that begin past the limit are
// dead-lettered. A retry delivers them, because it takes each as a record of its own.
const maxExpanded = 64 << 20

func overLimit(id destination.ID) destination.Failure {
	return destination.Failure{
		Record: id, Kind: destination.KindProcessing, Code: "Record.ExpansionLimitExceeded",
		Message: fmt.Sprintf("the stream record that holds this record expands to more than %d MiB; retry this record, and aggregate fewer records into one", maxExpanded>>20),
	}
}

// maxAggregated is how many records a container may hold. An empty record takes two bytes there and
// recordCost in a batch. A container with more is dead-lettered as a whole, also by a retry.
const maxAggregated = 100_000

func overfull(data []byte) bool {
	return len(data) > 2*maxAggregated && packing.Count(data) > maxAggregated
}

// unopenedFailure returns why r is Unopened.
func unopenedFailure(r *destination.Record) destination.Failure {
	f := overLimit(r.ID)
	if overfull(r.Data) {
		f.Code = "Record.AggregationLimitExceeded"
		f.Message = fmt.Sprintf("the stream record aggregates more than %d records; de-aggregate its rawData and put the records again", maxAggregated)
	}
	return f
}

// opened returns what users put, opening one record of the stream at a time. Records past
// maxExpanded, and overfull containers, are marked Unopened.
func opened(stored []Record, packed bool) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for i := range stored {
			s := &stored[i]
			one := destination.Record{ID: destination.ID{Sequence: s.Sequence}, Data: s.Data, PartitionKey: s.PartitionKey, ArrivedMs: s.ArrivedMs}
			if one.Unopened = packed && overfull(s.Data); !packed || one.Unopened {
				if !yield(one, nil) {
					return
				}
				continue
			}
			inner, packed := packing.Split(s.Data)
			if !packed {
				inner = []stream.Record{{PartitionKey: s.PartitionKey, Data: s.Data}}
			}
			for j, size := 0, 0; j < len(inner); j++ {
				one.Sub, one.Data, one.PartitionKey, one.Unopened = j, inner[j].Data, inner[j].PartitionKey, true
				if size < maxExpanded {
					one = decompressed(one)
				}
				size += len(one.Data)
				if !yield(one, nil) {
					return
				}
			}
		}
	}
}

// decompressed undoes the producer's compression of an Unopened record. Data that cannot be
// decompressed stays as it is: it may only look like the producer's format.
func decompressed(r destination.Record) destination.Record {
	if r.Unopened && !overfull(r.Data) {
		if data, err := packing.Decompress(r.Data); err == nil {
			r.Data = data
		}
		r.Unopened = false
	}
	return r
}

// rejectUnopened is the stage before all others. It dead-letters Unopened records.
func rejectUnopened(_ context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for r, err := range in {
			if err == nil && r.Unopened {
				fail(unopenedFailure(&r))
			} else if !yield(r, err) {
				return
			}
		}
	}
}

// limitExpansion is the stage after all others. It applies maxExpanded to their output.
func limitExpansion(_ context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		var of stream.Sequence
		size := 0
		for r, err := range in {
			if r.Sequence != of {
				of, size = r.Sequence, 0
			}
			if err == nil && size >= maxExpanded {
				fail(overLimit(r.ID))
				continue
			}
			size += len(r.Data)
			if !yield(r, err) {
				return
			}
		}
	}
}
