package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/internal/seqtext"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// Usage is what a call has put into a delivery stream.
type Usage struct {
	Operation string
	Stream    string // full name of the delivery stream
	Records   int    // that were stored
	Bytes     int
	Throttled int // records that were told to come again
}

// UsageOf is what an operation has put, by what became of each record: of none, if all have failed.
func UsageOf(operation, name string, records []broker.PutRecord, results []broker.PutResult) Usage {
	used := Usage{Operation: operation, Stream: name}
	for i := range results {
		switch {
		case results[i].Repeated: // it was counted when an earlier attempt stored it
		case results[i].Err == nil:
			used.Records++
			used.Bytes += len(records[i].Data)
		case stream.CodeOf(results[i].Err).Retryable():
			used.Throttled++
		}
	}
	return used
}

// Observe hears of every call that puts records.
type Observe func(Usage)

const maxBatchBytes = 4 << 20

var putErrors = []string{
	awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, codeInvalidKMSResource, codeServiceUnavailable, awsapi.CodeValidation,
}

func (s service) putRecord() awsapi.Operation {
	return awsapi.Operation{
		Name:     "PutRecord",
		Doc:      "Puts one record into a delivery stream. The record is on disk when the call returns.",
		Input:    named("PutRecordInput", shapes.Required("Record", record, "the record")),
		Errors:   putErrors,
		Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			data := r.Inner("Record").Get("Data").Bytes
			results, err := s.put(ctx, r, "PutRecord", []broker.PutRecord{{Data: data}})
			if err == nil {
				err = results[0].Err
			}
			if err != nil {
				return nil, err
			}
			encrypted := s.broker.EncryptsDelivery(s.name(r))
			return func(o shape.Out) {
				o.Text("RecordId", results[0].Sequence.String())
				o.Bool("Encrypted", encrypted)
			}, nil
		},
	}
}

func (s service) putRecordBatch() awsapi.Operation {
	return awsapi.Operation{
		Name:     "PutRecordBatch",
		Doc:      "Puts up to 500 records, 4 MiB in total. Each record succeeds or fails individually.",
		Input:    named("PutRecordBatchInput", shapes.Required("Records", shapes.List(record, 1, 500), "the records")),
		Errors:   putErrors,
		Resource: s.resource,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			records := make([]broker.PutRecord, 0, r.Len("Records"))
			bytes := 0
			for _, one := range r.List("Records") {
				data := one.Get("Data").Bytes
				records = append(records, broker.PutRecord{Data: data})
				bytes += len(data)
			}
			if bytes > maxBatchBytes {
				return nil, awsapi.InvalidArgument("Records size exceeds 4 MB limit")
			}
			results, err := s.put(ctx, r, "PutRecordBatch", records)
			if err != nil {
				return nil, err
			}
			encrypted := s.broker.EncryptsDelivery(s.name(r))
			return func(o shape.Out) { answerBatch(o, results, encrypted) }, nil
		},
	}
}

func answerBatch(o shape.Out, results []broker.PutResult, encrypted bool) {
	failed := 0
	for i := range results {
		if results[i].Err != nil {
			failed++
		}
	}
	o.Int("FailedPutCount", int64(failed))
	o.Bool("Encrypted", encrypted)
	o.List("RequestResponses", func(o shape.Out) {
		var text seqtext.Writer
		for i := range results {
			o.Item(func(o shape.Out) {
				if results[i].Err == nil {
					text.Sequence(o, "RecordId", results[i].Sequence)
					return
				}
				code, message := entryError(results[i].Err)
				o.Text("ErrorCode", code)
				o.Text("ErrorMessage", message)
			})
		}
	})
}

// entryError is what is said of one record that was not taken. What may have been stored all
// the same is an internal failure. The message has the cause, unless the caller is only too fast.
func entryError(err error) (code, message string) {
	e := awsapi.ErrorOf(errorOf(err))
	if e.Code != codeServiceUnavailable {
		return awsapi.EntryError(err)
	}
	if stream.CodeOf(err) == stream.CodeThroughputExceeded {
		return e.Code, e.Message
	}
	return e.Code, awsapi.ErrorOf(err).Message
}

// put stores the records of a request that is held, and lets go of it once it is sure that
// nobody looks at them any more.
func (s service) put(ctx context.Context, r *awsapi.Request, operation string, records []broker.PutRecord) ([]broker.PutResult, error) {
	r.Hold()
	name := s.name(r)
	results, err := s.broker.PutDelivery(r.PutContext(ctx), name, records)
	used := UsageOf(operation, name, records, results)
	if s.observe != nil && stream.CodeOf(err) != stream.CodeNotFound {
		s.observe(used)
	}
	stored := err == nil
	for i := range results {
		if results[i].Err != nil {
			r.RecordFailed(results[i].Err)
			stored = false
		}
	}
	if stored {
		r.Release()
	}
	return results, err
}
