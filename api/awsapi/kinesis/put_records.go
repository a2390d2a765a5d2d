package kinesis

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/internal/seqtext"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

var putEntry = shapes.Structure("PutRecordsRequestEntry",
	shapes.Required("Data", data, "the data; together with the partition key, at most the stream's maximum record size"),
	shapes.Optional("PartitionKey", partitionKey, "records with the same key go to the same shard; required unless the stream uses AUTO distribution"),
	shapes.Optional("ExplicitHashKey", hashKey, "overrides the hash of the partition key"),
)

func (s service) putRecords() awsapi.Operation {
	return awsapi.Operation{
		Name: "PutRecords",
		Doc:  "Writes up to 500 records, 10 MiB in total. When the call returns, each record is either on disk or rejected; FailedRecordCount counts the rejected ones.",
		Notes: []string{
			"Records for the same shard keep their order: once one is rejected, the later records of the request for that shard are rejected too.",
		},
		Input: addressed("PutRecordsInput",
			shapes.Required("Records", shapes.List(putEntry, 1, stream.MaxPutRecords), "the records"),
			shapes.Optional("DryRun", boolean, "only validate the request; nothing is written"),
		),
		Errors:   putErrors,
		Resource: s.aboutStream,
		Handle:   s.observed("PutRecords", s.doPutRecords),
	}
}

func (s service) doPutRecords(ctx context.Context, r *awsapi.Request, u *Usage) (shape.Reply, error) {
	name, err := s.stream(r)
	if err != nil {
		return nil, err
	}
	u.Stream = name
	if err := s.chargeDryRun(r, name); err != nil {
		return nil, err
	}
	if err := s.checkKeys(ctx, name, keyless(r)); err != nil {
		return nil, err
	}
	records, err := recordsOf(r)
	if err != nil {
		return nil, s.rejected(name, err)
	}
	err = s.checkSize(ctx, name, records, func(i int) string { return fmt.Sprintf("records.%d.member.data", i+1) })
	if err != nil {
		return nil, err
	}
	if r.Bool("DryRun") {
		return nil, s.dryRun(name)
	}
	results, err := s.put(ctx, r, name, records)
	if err != nil {
		return nil, err
	}
	u.stored(records, results)
	sealed := s.broker.Encrypts(name)
	prefix, _ := s.numbering(name)
	return func(o shape.Out) {
		encryption(o, sealed)
		putResults(o, prefix, results)
	}, nil
}

// keyless are the paths of the partition keys that the records of a request lack.
func keyless(r *awsapi.Request) (paths []string) {
	at := -1
	for i, entry := range r.List("Records") {
		if at < 0 {
			at = entry.Index("PartitionKey")
		}
		if !entry.At(at).Set {
			paths = append(paths, fmt.Sprintf("records.%d.member.partitionKey", i+1))
		}
	}
	return paths
}

// recordsOf views the records of a request.
func recordsOf(r *awsapi.Request) ([]broker.PutRecord, error) {
	n := r.Len("Records")
	records := make([]broker.PutRecord, n)
	var hashes []stream.HashKey
	var at recordPlaces
	total := 0
	for i, entry := range r.List("Records") {
		if i == 0 {
			at = placesOf(entry)
		}
		if hashes == nil && entry.At(at.explicit).Set {
			hashes = make([]stream.HashKey, n)
		}
		var hash *stream.HashKey
		if hashes != nil {
			hash = &hashes[i]
		}
		rec, err := record(entry, at, hash)
		if err != nil {
			return nil, err
		}
		records[i] = rec
		total += len(rec.Data) + len(rec.PartitionKey)
	}
	if total > stream.MaxPutBytes {
		return nil, awsapi.InvalidArgument(fmt.Sprintf("Records size exceeds %d MB limit", stream.MaxPutBytes>>20))
	}
	return records, nil
}

func putResults(o shape.Out, prefix string, results []broker.PutResult) {
	failed := 0
	for i := range results {
		if results[i].Err != nil {
			failed++
		}
	}
	o.Int("FailedRecordCount", int64(failed))
	o.List("Records", func(o shape.Out) {
		text := seqtext.Writer{Prefix: prefix}
		for i := range results {
			o.BeginStructure()
			if err := results[i].Err; err != nil {
				code, message := awsapi.EntryError(err)
				o.Text("ErrorCode", code)
				o.Text("ErrorMessage", message)
			} else {
				text.Sequence(o, "SequenceNumber", results[i].Sequence)
				text.Shard(o, "ShardId", results[i].Shard)
			}
			o.EndStructure()
		}
	})
}
