package partrows

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/kv"
)

const (
	// A scan's pages grow while it uses their rows, and shrink while it skips them.
	minPageItems = 16
	maxPageItems = 4096
	itemBytes    = 2 << 10 // the room in a page for each item, so that skipping large rows reads few
	maxPageBytes = 1 << 20
	// callBytes is what a call to the store counts against a scan's budget, beside its rows.
	callBytes = 8 << 10
)

// Row is a partition.
type Row struct {
	Values []string
	Data   []byte
}

// Scan visits, in order, the partitions within a bound that come after the given values. If budgetBytes
// is positive and it has read that much, it stops and returns the values after which to resume.
func (t *Table) Scan(ctx context.Context, within partkey.Bound, after []string, budgetBytes int, visit func(Row) error) (resume []string, err error) {
	q := kv.Query{Range: kv.Prefix(t.prefix), MaxItems: minPageItems}
	from := append(partkey.Append(t.prefix, after), 0)
	for spent := 0; ; spent += callBytes {
		q.Range.Start = from[:min(len(from), kv.MaxKeyBytes)] // no row's key is that long
		q.MaxBytes = min(q.MaxItems*itemBytes, maxPageBytes)
		page, err := t.store.Scan(ctx, t.partition, q)
		if err != nil {
			return nil, err
		}
		lastUsed := 0
		for i, item := range page.Items {
			spent += len(item.Key) + len(item.Value)
			if bytes.Compare(item.Key, from) < 0 {
				continue
			}
			lastUsed, resume = i, partkey.Values(item.Key[len(t.prefix):])
			if to := within.Skip(resume, t.shapes); to != nil {
				from = slices.Concat(t.prefix, to)
			} else if err := visit(Row{resume, item.Value}); err != nil {
				return nil, err
			}
		}
		switch {
		case page.Next == nil:
			_, err := t.lookup(ctx, nil) // a dropped table must not look like a shorter one
			return nil, err
		case budgetBytes > 0 && spent >= budgetBytes:
			return resume, nil
		case lastUsed >= len(page.Items)/2:
			q.MaxItems = min(2*q.MaxItems, maxPageItems)
		default:
			q.MaxItems = max(q.MaxItems/2, minPageItems)
		}
		if bytes.Compare(page.Next.Range.Start, from) > 0 {
			from = page.Next.Range.Start
		}
	}
}

// Get visits the wanted partitions that exist, each with its index.
func (t *Table) Get(ctx context.Context, wanted [][]string, visit func(i int, data []byte) error) error {
	for done := 0; done < len(wanted); {
		items, err := t.lookup(ctx, wanted[done:])
		if err != nil {
			return err
		}
		for i, item := range items {
			if item.Revision == 0 {
				continue
			}
			if err := visit(done+i, item.Value); err != nil {
				return err
			}
		}
		done += len(items)
	}
	return nil
}

// lookup returns the items of as many of the first partitions as fit in a batch.
func (t *Table) lookup(ctx context.Context, wanted [][]string) ([]kv.Item, error) {
	var keys [][]byte
	for size := 0; len(keys) < min(len(wanted), batchItems) && size < batchBytes; {
		key := partkey.Append(t.prefix, wanted[len(keys)])
		keys = append(keys, key[:min(len(key), kv.MaxKeyBytes)]) // no row's key is that long
		size += len(key)
	}
	items, err := t.store.Lookup(ctx, t.partition, keys, t.state)
	if isConflict(err) {
		return nil, errDropped
	}
	return items, err
}

func isConflict(err error) bool {
	_, conflict := errors.AsType[*kv.ConditionError](err)
	return conflict
}
