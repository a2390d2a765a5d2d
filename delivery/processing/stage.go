package processing

import (
	"context"

	"github.com/runnel-io/runnel/delivery/destination"
)

// change is a stage that changes each record for itself. code tells of those that it can not.
func change(code string, f func(ctx context.Context, r *destination.Record) error) destination.Stage {
	return func(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
		return func(yield func(destination.Record, error) bool) {
			for r, err := range in {
				if err == nil {
					if fault := f(ctx, &r); fault != nil {
						fail(failure(r.ID, code, fault.Error()))
						continue
					}
				}
				if !yield(r, err) {
					return
				}
			}
		}
	}
}

func failure(id destination.ID, code, message string) destination.Failure {
	return destination.Failure{Record: id, Kind: destination.KindProcessing, Code: code, Message: message}
}
