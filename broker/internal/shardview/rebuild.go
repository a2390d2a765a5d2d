package shardview

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// readCopies returns copied records from a position on, or none if all of them have expired.
func (v run) readCopies(ctx context.Context, from stream.Position, floorMs int64, maxRecords, maxBytes int) (Result, error) {
	start, err := v.seek(ctx, from, floorMs)
	if start.at == 0 {
		return Result{}, err
	}
	b := builder{records: max(maxRecords, 1), bytes: max(maxBytes, 1), last: start.record.Previous}
	if err := b.add(start.block, start.at); err != nil {
		return Result{}, err
	}
	// After an error the reader gets what precedes it, and its next read reports it.
	if !b.full() && b.end.stored <= v.StoredLast {
		more, _ := v.readStored(ctx, b.end.stored, floorMs, b.records, b.bytes)
		for _, block := range more {
			if block, err = v.decode(ctx, block); err != nil || b.add(block, 0) != nil || b.full() {
				break
			}
		}
	}
	if b.full() { // the reader may take only a part of the last block
		v.svc.hints.add(v.id, b.lastBlock)
	}
	v.svc.hints.add(v.id, b.end)
	return Result{Blocks: b.blocks, Origins: b.origins, Next: b.end.next, SkippedCopies: start.record.Previous >= from}, nil
}

// builder turns stored blocks into those of the source: one for each run of records with consecutive
// positions and one arrival time.
type builder struct {
	records, bytes int // that the read still has room for
	blocks         []stream.Block
	origins        [][]stream.Origin
	lastBlock, end hint

	last       stream.Position // of the last record taken
	run        []stream.Record
	runOrigins []stream.Origin
	runHeader  stream.BlockHeader
	runStart   hint
}

func (b *builder) full() bool { return b.records <= 0 || b.bytes <= 0 }

// add takes the records of a decoded block from a stored position on, until the read is full.
func (b *builder) add(block stream.Block, from stream.Position) error {
	for at, record := range block.From(from) {
		r, err := mirror.ParseStored(record)
		if err != nil {
			return err
		}
		if r.Previous != b.last { // the next read must report the records that have just been removed
			b.records = 0
			break
		}
		if r.Position != b.last+1 || r.ArrivedMs != b.runHeader.ArrivedMs || (r.Number == "") != (b.runOrigins == nil) {
			if err := b.endRun(block); err != nil || b.full() {
				return err
			}
		}
		if len(b.run) == 0 {
			b.runHeader, b.runStart = stream.BlockHeader{First: r.Position, ArrivedMs: r.ArrivedMs}, hint{next: b.last + 1, stored: at}
		}
		if b.run, b.last = append(b.run, r.Record), r.Position; r.Number != "" {
			// The number must not keep the stored block in memory.
			b.runOrigins = append(b.runOrigins, stream.Origin{Number: strings.Clone(r.Number), ArrivedMs: r.ArrivedMs - r.RaisedMs})
		}
	}
	return b.endRun(block)
}

func (b *builder) endRun(stored stream.Block) error {
	if len(b.run) == 0 {
		return nil
	}
	_, block, err := stored.AppendDerived(nil, b.runHeader, b.run)
	if err != nil {
		return err
	}
	b.blocks, b.origins = append(b.blocks, block), append(b.origins, b.runOrigins)
	b.lastBlock, b.end = b.runStart, hint{next: block.Last() + 1, stored: b.runStart.stored + stream.Position(len(b.run))}
	b.records -= len(b.run)
	b.bytes -= int(block.Header().Bytes)
	b.run, b.runOrigins = b.run[:0], nil
	return nil
}
