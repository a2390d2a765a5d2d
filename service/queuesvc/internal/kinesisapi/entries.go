package kinesisapi

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/service/queuesvc/internal/dispatch"
)

func (a api) acknowledge(kind recordKind) awsapi.Operation {
	return a.batch("Acknowledge"+kind.name, "Durably removes received "+kind.noun+" from the queue.",
		func(ctx context.Context, _ *awsapi.Request, q dispatch.Queue, handles []string) ([]error, error) {
			return a.queues.Records.Acknowledge(ctx, q, kind.dead, handles)
		})
}

func (a api) updateVisibility(kind recordKind) awsapi.Operation {
	return a.batch("Update"+kind.name+"Visibility", "Sets new visibility timeouts for received "+kind.noun+".",
		func(ctx context.Context, r *awsapi.Request, q dispatch.Queue, handles []string) ([]error, error) {
			changes := make([]dispatch.VisibilityChange, len(handles))
			for i, entry := range r.List("Entries") {
				changes[i] = dispatch.VisibilityChange{Handle: handles[i], Timeout: seconds(entry.Int("VisibilityTimeoutSeconds", 0))}
			}
			return a.queues.Records.ChangeVisibility(ctx, q, kind.dead, changes)
		},
		shapes.Required("VisibilityTimeoutSeconds", visibilitySeconds, "counted from now; 0 makes the record visible"))
}

func (a api) restore() awsapi.Operation {
	return a.batch("Restore"+deadLetters.name, "Returns received dead letters to the queue and resets their receive counts.",
		func(ctx context.Context, _ *awsapi.Request, q dispatch.Queue, handles []string) ([]error, error) {
			return a.queues.Records.Restore(ctx, q, handles)
		})
}

// batchFunc returns one result for each receipt handle, or an error for the whole request.
type batchFunc func(ctx context.Context, r *awsapi.Request, q dispatch.Queue, handles []string) ([]error, error)

// batch returns an operation whose entries consist of a receipt handle and the given members.
func (a api) batch(name, doc string, apply batchFunc, members ...shape.Member) awsapi.Operation {
	members = slices.Insert(members, 0, shapes.Required("ReceiptHandle", shapes.Text(1, 1024), "from the record's latest receive"))
	return awsapi.Operation{
		Name: name,
		Doc:  doc,
		Input: shapes.Structure(name+"Input", queueARN,
			shapes.Required("Entries", shapes.List(shapes.Structure(name+"RequestEntry", members...), 1, maxBatch), "each succeeds or fails independently")),
		Errors:   recordErrors,
		Resource: queueResource,
		Handle: a.onRecords(func(ctx context.Context, r *awsapi.Request, q *control.Queue) (shape.Reply, error) {
			handles := make([]string, r.Len("Entries"))
			for i, entry := range r.List("Entries") {
				handles[i] = entry.Text("ReceiptHandle")
			}
			results, err := apply(ctx, r, q.Dispatch(), handles)
			return func(o shape.Out) { writeResults(o, handles, results) }, err
		}),
	}
}

func writeResults(o shape.Out, handles []string, results []error) {
	o.List("Successful", func(o shape.Out) {
		for i, handle := range handles {
			if results[i] == nil {
				o.Item(func(o shape.Out) { o.Text("ReceiptHandle", handle) })
			}
		}
	})
	o.List("Failed", func(o shape.Out) {
		for i, handle := range handles {
			if results[i] != nil {
				o.Item(func(o shape.Out) { writeFailure(o, handle, results[i]) })
			}
		}
	})
}

// writeFailure uses only the four codes that the model allows for an entry.
func writeFailure(o shape.Out, handle string, err error) {
	e := *awsapi.ErrorOf(asThrottling(err))
	if !slices.Contains(recordErrors, e.Code) {
		e.Code = "InternalFailureException"
	}
	o.Text("ReceiptHandle", handle)
	o.Text("ErrorCode", e.Code)
	o.Text("ErrorMessage", e.Message)
}
