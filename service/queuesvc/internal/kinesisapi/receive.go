package kinesisapi

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxBatch           = 10
	defaultWaitSeconds = 9
	releaseTimeout     = 15 * time.Second

	// Small responses are exempt from the limit on the records that slow clients can keep in memory, so
	// that large ones cannot starve them.
	smallResponseBytes = 64 << 10
)

// recordKind distinguishes the operations on live records from their twins for dead letters.
type recordKind struct {
	dead       bool
	name, noun string // in the names of operations, and in their documentation
}

var (
	liveRecords = recordKind{false, "QueueRecords", "records"}
	deadLetters = recordKind{true, "DeadLetterQueueRecords", "dead letters"}

	recordErrors = []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeThrottling}
)

// onRecords adapts a handler of the data plane.
func (a api) onRecords(handle func(context.Context, *awsapi.Request, *control.Queue) (shape.Reply, error)) handler {
	return shapes.On(queueOf, func(ctx context.Context, r *awsapi.Request, ref control.Ref) (shape.Reply, error) {
		q, err := a.queues.Serving(ctx, ref)
		if err != nil {
			return nil, err
		}
		reply, err := handle(ctx, r, q)
		return reply, asThrottling(err)
	})
}

// asThrottling maps the errors of limits to the only such error that the data plane's model has.
func asThrottling(err error) error {
	switch stream.CodeOf(err) {
	case stream.CodeOverloaded, stream.CodeLimitExceeded, stream.CodeThroughputExceeded:
		return &awsapi.Error{Code: awsapi.CodeThrottling, Message: awsapi.ErrorOf(err).Message}
	default:
		return err
	}
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }

func (a api) receive(kind recordKind) awsapi.Operation {
	name := "Receive" + kind.name
	return awsapi.Operation{
		Name:  name,
		Doc:   "Returns visible " + kind.noun + " and hides them for the visibility timeout. Waits if there are none.",
		Notes: []string{"A response holds up to 4 MiB of data, or one larger record."},
		Input: shapes.Structure(name+"Input", queueARN,
			shapes.Optional("Limit", shapes.Integer(1, maxBatch), "the most records to return; 10 by default"),
			shapes.Optional("WaitTimeSeconds", shapes.Integer(1, 20), "how long to wait for the first record; 9 by default"),
			shapes.Optional("VisibilityTimeoutSeconds", visibilitySeconds, "overrides the queue's visibility timeout"),
		),
		Errors: append([]string{
			awsapi.CodeKMSAccessDenied, awsapi.CodeKMSDisabled, awsapi.CodeKMSInvalidState, awsapi.CodeKMSNotFound,
			awsapi.CodeKMSOptInRequired, awsapi.CodeKMSThrottling,
		}, recordErrors...),
		Resource: queueResource,
		Handle: a.onRecords(func(ctx context.Context, r *awsapi.Request, q *control.Queue) (shape.Reply, error) {
			req := dispatch.ReceiveRequest{Dead: kind.dead, Limit: int(r.Int("Limit", maxBatch)), Wait: seconds(r.Int("WaitTimeSeconds", defaultWaitSeconds))}
			if r.Has("VisibilityTimeoutSeconds") {
				req.Visibility = new(seconds(r.Int("VisibilityTimeoutSeconds", 0)))
			}
			records, err := a.queues.Records.Receive(ctx, q.Dispatch(), req)
			if len(records) > 0 {
				// During the wait the caller may have left, or lost its permission.
				if err = cmp.Or(ctx.Err(), r.Authorize("kinesis:"+name, q.ARN()), a.reserveResponse(r, records)); err != nil {
					a.queues.Records.ReleaseUnsent(ctx, q.Dispatch(), kind.dead, records, releaseTimeout)
				}
			}
			if err != nil && ctx.Err() == context.Canceled {
				return recordList(nil), nil // abandoning a long poll is normal, and no failure of the node
			}
			return recordList(records), err
		}),
	}
}

func (a api) reserveResponse(r *awsapi.Request, records []dispatch.Record) error {
	var bytes int64
	for i := range records {
		bytes += int64(len(records[i].Data))
	}
	if bytes <= smallResponseBytes {
		return nil
	}
	if !a.responses.Admit(bytes) {
		return stream.Errorf(stream.CodeOverloaded, "The node is sending too many large records at once. Try again.")
	}
	r.WhenSent(func() { a.responses.Release(bytes) })
	return nil
}

func recordList(records []dispatch.Record) shape.Reply {
	return func(o shape.Out) {
		o.List("QueueRecords", func(o shape.Out) {
			for i := range records {
				o.Item(func(o shape.Out) { writeRecord(o, &records[i]) })
			}
		})
	}
}

func writeRecord(o shape.Out, r *dispatch.Record) {
	o.Text("ReceiptHandle", r.Handle)
	o.Text("RecordId", r.ID())
	shapes.WriteText(o, "PartitionKey", r.PartitionKey)
	o.Blob("Data", r.Data)
	o.Time("ApproximateArrivalTimestamp", r.ArrivedMs)
	o.Time("FirstReceiveTimestamp", r.FirstReceivedMs)
	o.Int("ReceiveCount", int64(r.Receives))
}
