// Package reread makes reads of a shard's history get past damage.
package reread

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/damage"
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
	for repairs := 0; ; {
		blocks, err := read(from, maxRecords)
		if err == nil {
			if !slices.ContainsFunc(blocks, stream.Block.Lost) {
				return blocks, nil
			}
			from = blocks[len(blocks)-1].Last() + 1
			if blocks = slices.DeleteFunc(slices.Clone(blocks), stream.Block.Lost); len(blocks) > 0 {
				return blocks, nil
			}
			continue
		}
		if await != nil && repairs < maxRepairs {
			if err = await(ctx, err); err == nil {
				repairs++
				continue
			}
		}
		unrepaired, ok := errors.AsType[*damage.UnrepairedError](err)
		switch {
		case !ok:
			return nil, err
		case !unrepaired.Lost:
			return nil, stream.Wrap(stream.CodeUnavailable, err, "stored data is corrupt on this node, and has not been repaired yet")
		case maxRecords <= 1:
			return nil, stream.Wrap(stream.CodeCorrupt, err, `stored data is corrupt, and no intact copy is left; an operator can list the lost records with "runnel cluster verify"`)
		}
		maxRecords = max(1, min(maxRecords, 1<<14)/8)
	}
}
