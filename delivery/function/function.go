// Package function runs the functions that delivery streams call, where the operator has put
// them:
//
//   - an Endpoint is a server that speaks the API of AWS Lambda;
//   - a Directory has programs, which the node starts as AWS Lambda does and speaks with
//     through its Runtime API, and WebAssembly, which runs inside the node and sees nothing
//     of the machine.
//
// Who creates a delivery stream names a function, and can have nothing else run.
package function

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/delivery/processing"
)

// First looks for a function in one place after the other.
type First []processing.Functions

var _ processing.Functions = First(nil)

// Has implements processing.Functions.
func (all First) Has(f processing.Function) bool { return all.of(f) != nil }

func (all First) of(f processing.Function) processing.Functions {
	for _, place := range all {
		if place.Has(f) {
			return place
		}
	}
	return nil
}

// Invoke implements processing.Functions.
func (all First) Invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	place := all.of(f)
	if place == nil {
		return nil, missing(f)
	}
	return place.Invoke(ctx, f, event)
}

// Close implements processing.Functions.
func (all First) Close() error {
	var errs []error
	for _, place := range all {
		errs = append(errs, place.Close())
	}
	return errors.Join(errs...)
}

func missing(f processing.Function) error {
	return &processing.FunctionError{Code: processing.CodeNoFunction, Err: fmt.Errorf("function %s does not exist on this server", f.Name)}
}

var errTimedOut error = &processing.FunctionError{Code: processing.CodeTimedOut, Err: errors.New("the function timed out")}

// outOfTime tells a function that took too long from a caller who does not wait any more.
func outOfTime(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errTimedOut
	}
	return err
}

func failed(format string, args ...any) error {
	return &processing.FunctionError{Code: processing.CodeFailed, Err: fmt.Errorf(format, args...)}
}
