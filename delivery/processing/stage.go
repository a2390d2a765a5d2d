package processing

import (
	"context"

	"github.com/runnel-io/runnel/delivery/destination"
)

// change returns a stage that calls f on each record, and dead-letters it with code if f fails.
// A failure after ctx has ended is not the record's fault, so it ends the attempt instead.
func change(code string, f func(ctx context.Context, r *destination.Record) error) destination.Stage {
	return func(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
		return func(yield func(destination.Record, error) bool) {
			for r, err := range in {
				if err == nil {
					fault := f(ctx, &r)
					if err = ctx.Err(); err == nil && fault != nil {
						fail(failure(r.ID, code, fault.Error()))
						continue
					}
				}
				if !yield(r, err) || err != nil {
					return
				}
			}
		}
	}
}

func failure(id destination.ID, code, message string) destination.Failure {
	return destination.Failure{Record: id, Kind: destination.KindProcessing, Code: code, Message: message}
}
