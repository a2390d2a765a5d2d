package verify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/cursor"
	"github.com/runnel-io/runnel/stream"
)

const (
	// clockSlackMs allows for a difference between the clocks of the two sides.
	clockSlackMs = 60_000
	hourMs       = 3_600_000
	// minRetentionMs is the least retention that a stream can have had.
	minRetentionMs = 24 * hourMs
)

// walk reads both sides of a shard in step.
type walk struct {
	source, copy side
	last         mirror.Place // the last copied record
	whole        bool         // the source must have no record after it
	nowMs        func() int64
	result       *Shard
}

func (w *walk) run(ctx context.Context) error {
	for {
		theirs, err := w.source.Peek(ctx)
		if err != nil {
			return err
		}
		ours, err := w.copy.Peek(ctx)
		if err != nil {
			return err
		}
		later := theirs != nil && compare(theirs, w.last.Position, w.last.Number) > 0
		if later && !w.whole {
			theirs, w.result.Pending = nil, true
		}
		switch {
		case theirs == nil && ours == nil:
			return nil
		case ours == nil && later:
			w.unmatched(theirs, &w.source, w.older(theirs, w.copy.retentionMs), "copying has ended before")
		case ours == nil || theirs != nil && compare(theirs, ours.Position, ours.Number) < 0:
			w.unmatched(theirs, &w.source, w.copy.Expired || w.older(theirs, w.copy.retentionMs), "the copy lacks")
		case theirs == nil || compare(theirs, ours.Position, ours.Number) > 0:
			// Only a Runnel reports what it had dropped before its retention was raised.
			trimmed := w.source.sum.Records == 0 && w.older(ours, minRetentionMs)
			w.unmatched(ours, &w.copy, w.source.Expired || trimmed || w.older(ours, w.source.retentionMs), "the source lacks")
		default:
			if !cursor.Same(theirs, ours) {
				w.problem("the two sides differ in", theirs)
			}
			w.source.take(theirs)
			w.copy.take(ours)
		}
	}
}

// compare orders a record of the source against one of the copy.
func compare(theirs *mirror.Record, position stream.Position, number string) int {
	if theirs.Position != 0 {
		return cmp.Compare(theirs.Position, position)
	}
	return mirror.CompareNumbers(theirs.Number, number)
}

func (w *walk) older(r *mirror.Record, ageMs int64) bool {
	return r.ArrivedMs < w.nowMs()-ageMs+clockSlackMs
}

// unmatched passes a record that only one side has.
func (w *walk) unmatched(r *mirror.Record, in *side, expired bool, problem string) {
	if expired {
		w.result.Expired++
		in.Advance()
		return
	}
	w.problem(problem, r)
	in.take(r)
}

func (w *walk) problem(text string, r *mirror.Record) {
	if w.result.Problem == "" {
		w.result.Problem = fmt.Sprintf("%s the record %s, which arrived at %s",
			text, cmp.Or(r.Number, fmt.Sprint("at position ", r.Position)), time.UnixMilli(r.ArrivedMs).UTC().Format(time.RFC3339Nano))
	}
}

type side struct {
	*cursor.Cursor
	retentionMs int64
	sum         Sum
	hash        hash.Hash
	head        []byte
}

func newSide(c *cursor.Cursor, s mirror.Stream) side {
	return side{Cursor: c, retentionMs: int64(s.RetentionHours) * hourMs, hash: sha256.New()}
}

// take adds the current record to the sum, and passes it.
func (s *side) take(r *mirror.Record) {
	position := int64(r.Position)
	if r.Number != "" {
		position = 0 // the source may know only the number
	}
	s.head = s.head[:0]
	for _, n := range []int64{position, r.ArrivedMs, int64(len(r.Number)), int64(len(r.PartitionKey)), int64(len(r.Data))} {
		s.head = binary.AppendVarint(s.head, n)
	}
	s.head = append(append(s.head, r.Number...), r.PartitionKey...)
	s.hash.Write(s.head)
	s.hash.Write(r.Data)
	s.sum.Records++
	s.sum.Bytes += uint64(r.Size())
	s.Advance()
}

func (s *side) total() Sum {
	s.sum.Checksum = hex.EncodeToString(s.hash.Sum(nil)[:8])
	return s.sum
}
