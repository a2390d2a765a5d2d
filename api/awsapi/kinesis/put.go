package kinesis

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// putErrors are the errors of both ways to put.
var putErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeThroughputExceeded, awsapi.CodeValidation,
	awsapi.CodeInternalFailure, awsapi.CodeDryRun,
}

// recordPlaces are the places of a record's members in its shape.
type recordPlaces struct{ data, key, explicit int }

func placesOf(r shape.Struct) recordPlaces {
	return recordPlaces{r.Index("Data"), r.Index("PartitionKey"), r.Index("ExplicitHashKey")}
}

// record views a record of the request: it lives as long as the request is held. hash
// is where an explicit hash key goes.
func record(r shape.Struct, at recordPlaces, hash *stream.HashKey) (broker.PutRecord, error) {
	p := broker.PutRecord{PartitionKey: r.At(at.key).View(), Data: r.At(at.data).Bytes}
	if explicit := r.At(at.explicit); explicit.Set {
		k, err := stream.ParseHashKey(explicit.View())
		if err != nil {
			return p, awsapi.InvalidArgument("Invalid ExplicitHashKey. ExplicitHashKey must be in the range: [0, 2^128-1]. Specified value was " +
				string(explicit.Bytes))
		}
		*hash = k
		p.ExplicitHashKey = hash
	}
	return p, nil
}

// put stores the records of a request that is held, and lets go of it once it is
// sure that nobody looks at them any more.
func (s service) put(ctx context.Context, r *awsapi.Request, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	r.Hold()
	results, err := s.broker.Put(r.PutContext(ctx), name, records)
	if err != nil {
		return nil, err
	}
	stored := true
	for i := range results {
		if results[i].Err != nil {
			r.RecordFailed(results[i].Err)
			stored = false
		}
	}
	if stored {
		r.Release()
	}
	return results, nil
}

// checkStream returns the result of check for a stream. This node's metadata may lag, so a rejection is
// confirmed with the latest. A request that passes waits for no other node.
func (s service) checkStream(ctx context.Context, name string, check func(broker.StreamInfo) error) error {
	info, err := s.broker.Lookup(name)
	if err != nil || check(info) == nil {
		return err
	}
	if info, err = s.broker.Latest(ctx, name); err != nil {
		return err
	}
	return check(info)
}

// rejected is the error of a request to put which is wrong in itself: unless the
// stream is not there, for that comes first.
func (s service) rejected(name string, wrong error) error {
	if _, err := s.broker.Lookup(name); stream.CodeOf(err) == stream.CodeNotFound {
		return err
	}
	return wrong
}

// checkSize refuses records that are too large for their stream. path names the data of
// record i in the error.
func (s service) checkSize(ctx context.Context, name string, records []broker.PutRecord, path func(i int) string) error {
	firstOver := func(limit int) int {
		return slices.IndexFunc(records, func(r broker.PutRecord) bool { return len(r.Data)+len(r.PartitionKey) > limit })
	}
	if firstOver(stream.DefaultMaxRecordBytes) < 0 {
		return nil
	}
	return s.checkStream(ctx, name, func(info broker.StreamInfo) error {
		i := firstOver(max(info.MaxRecordBytes, stream.DefaultMaxRecordBytes))
		if i < 0 {
			return nil
		}
		return awsapi.Validation(shape.Detected(1, shape.Violation("'"+shape.BlobText(len(records[i].Data))+"'", path(i),
			shape.TooLong(int64(info.MaxRecordBytes)))))
	})
}

// checkKeys refuses records without a partition key, whose paths are keyless, unless the
// stream's records go to any shard.
func (s service) checkKeys(ctx context.Context, name string, keyless []string) error {
	if len(keyless) == 0 {
		return nil
	}
	return s.checkStream(ctx, name, func(info broker.StreamInfo) error {
		if info.ScatterKeys {
			return nil
		}
		const listed = 10
		var violations []string
		for _, path := range keyless[:min(len(keyless), listed)] {
			violations = append(violations, shape.Violation("null", path, "Member must not be null"))
		}
		return awsapi.Validation(shape.Detected(len(keyless), violations...))
	})
}

// dryRun is the answer to a request that would be done if it were meant.
func (s service) dryRun(name string) error {
	info, err := s.broker.Lookup(name)
	if err != nil {
		return err
	}
	if info.Status == broker.StatusCreating {
		return stream.Errorf(stream.CodeNotFound, "Stream %s under account %s not found.", s.plain(name), s.account(name))
	}
	return awsapi.DryRun()
}

// encryption writes the EncryptionType of an answer or a record: it is there only if there is one.
func encryption(o shape.Out, is bool) {
	if is {
		o.Text("EncryptionType", encrypted)
	}
}
