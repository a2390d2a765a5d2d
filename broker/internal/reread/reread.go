// Package reread makes reads of a group's records and state get past damage.
package reread

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/stream"
)

// Await is given the error of a read. It returns nil if the damage has been repaired since, and otherwise
// the error to report.
type Await func(ctx context.Context, err error) error

// Read returns the first blocks from a position on, with about maxRecords records at most.
type Read func(from stream.Position, maxRecords int) ([]stream.Block, error)

// maxRepairs bounds the repairs that one read waits for.
const maxRepairs = 32

// Blocks calls read until it has blocks that a reader may see, or until there are none. It repeats a
// read after a repair, returns the records before damage that remains, and passes over accepted losses.
// await may be nil.
func Blocks(ctx context.Context, await Await, from stream.Position, maxRecords int, read Read) ([]stream.Block, error) {
	for {
		blocks, err := retry(ctx, await, func() ([]stream.Block, error) { return read(from, maxRecords) })
		if unrepaired, ok := errors.AsType[*damage.UnrepairedError](err); ok && unrepaired.Lost && maxRecords > 1 {
			maxRecords = max(1, min(maxRecords, 1<<14)/8)
			continue
		}
		if err != nil {
			return nil, explain(err)
		}
		if !slices.ContainsFunc(blocks, stream.Block.Lost) {
			return blocks, nil
		}
		from = blocks[len(blocks)-1].Last() + 1
		if blocks = slices.DeleteFunc(slices.Clone(blocks), stream.Block.Lost); len(blocks) > 0 {
			return blocks, nil
		}
	}
}

// State calls read, and repeats it after a repair. The error is a *stream.Error; what names the read in
// it if the cause has no code of its own. await may be nil.
func State[T any](ctx context.Context, await Await, what string, read func() (T, error)) (T, error) {
	result, err := retry(ctx, await, read)
	err = explain(err)
	if _, coded := errors.AsType[*stream.Error](err); err != nil && !coded {
		err = stream.Wrap(stream.CodeInternal, err, what)
	}
	return result, err
}

func retry[T any](ctx context.Context, await Await, read func() (T, error)) (T, error) {
	for repairs := 0; ; repairs++ {
		result, err := read()
		if err == nil || await == nil || repairs == maxRepairs {
			return result, err
		}
		if err = await(ctx, err); err != nil {
			return result, err
		}
	}
}

// explain converts damage that remains into an error for clients.
func explain(err error) error {
	switch unrepaired, ok := errors.AsType[*damage.UnrepairedError](err); {
	case !ok:
		return err
	case unrepaired.Lost:
		return stream.Wrap(stream.CodeCorrupt, err, `stored data is corrupt, and no intact copy is left; an operator can list the lost records with "runnel cluster verify"`)
	}
	return stream.Wrap(stream.CodeUnavailable, err, "stored data is corrupt on this node, and has not been repaired yet")
}
