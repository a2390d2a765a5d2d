package delivery

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// deadLetters is what goes to the error output for some failures of a batch.
//
// Processors can split a record into parts that arrive or fail separately. The error output
// must hold only what has not arrived, or a retry would deliver the rest twice. So it gets the
// original record if all its parts failed, and otherwise each failed part as a record.
type deadLetters struct {
	batch  destination.Batch // has a record with the ID of each failure
	failed []destination.Failure

	whole  int // records of which nothing arrived
	partly int // records of which some parts failed
}

// setAside writes the records and parts of b that failed to the error output.
func (r *Route) setAside(ctx context.Context, b *destination.Batch, failed []destination.Failure, t setaside.Try) error {
	if r.Parts == nil {
		return r.Aside.Put(ctx, b, failed, t)
	}
	d, err := r.deadLetters(b, failed)
	if err != nil {
		return err
	}
	return r.Aside.Put(ctx, &d.batch, d.failed, t)
}

func (r *Route) deadLetters(b *destination.Batch, failed []destination.Failure) (*deadLetters, error) {
	byID := make(map[destination.ID]*destination.Failure, len(failed))
	for i := range failed {
		id := failed[i].Record
		byID[id] = cmp.Or(byID[id], &failed[i])
		if r.Parts == nil { // without a way to find a part, its record stands for it
			id.Part = 0
			byID[id] = cmp.Or(byID[id], &failed[i])
		}
	}
	affected := recordsOf(failed)
	d := &deadLetters{batch: *b}
	divided := map[destination.ID]bool{} // records that are written as parts
	for record, err := range b.Records {
		if err != nil {
			return nil, err
		}
		if !affected[destination.ID{Sequence: record.Sequence, Sub: record.Sub}] {
			continue
		}
		own, all := r.failuresOf(record, byID)
		if len(own) == 0 {
			continue // a sibling of a failed part, in a retry
		}
		sameKind := true
		for i := range own {
			sameKind = sameKind && own[i].Kind == own[0].Kind
		}
		if all {
			d.whole++
		} else {
			d.partly++
		}
		// Each kind has its own object, and a record in two objects would be retried twice.
		if all && sameKind {
			own = own[:1]
			own[0].Record = record.ID
		} else {
			divided[record.ID] = true
		}
		d.failed = append(d.failed, own...)
	}
	d.batch.Records = r.divide(b.Records, divided)
	return d, nil
}

// failuresOf returns the failures of a record or its parts, and whether they cover all of it.
func (r *Route) failuresOf(record destination.Record, byID map[destination.ID]*destination.Failure) (own []destination.Failure, all bool) {
	if f := byID[record.ID]; f != nil {
		return []destination.Failure{*f}, true
	}
	if r.Parts == nil {
		return nil, false
	}
	parts := r.Parts(decompressed(record))
	for i := range parts {
		if f := byID[parts[i].ID]; f != nil {
			own = append(own, *f)
		}
	}
	return own, len(own) == len(parts)
}

// divide replaces the given records by their parts.
func (r *Route) divide(records destination.Records, which map[destination.ID]bool) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		for record, err := range records {
			if err != nil || !which[record.ID] {
				if !yield(record, err) {
					return
				}
				continue
			}
			for _, part := range r.Parts(decompressed(record)) {
				if !yield(part, nil) {
					return
				}
			}
		}
	}
}

// missing returns the IDs of what is not done of a record: its own, or those of some parts.
func (r *Route) missing(record destination.Record, done map[destination.ID]bool) []destination.ID {
	if done[record.ID] {
		return nil
	}
	if r.Parts == nil || len(done) == 0 || record.Unopened {
		return []destination.ID{record.ID}
	}
	var ids []destination.ID
	parts := r.Parts(record)
	for i := range parts {
		if !done[parts[i].ID] {
			ids = append(ids, parts[i].ID)
		}
	}
	if len(ids) == len(parts) {
		return []destination.ID{record.ID}
	}
	return ids
}
