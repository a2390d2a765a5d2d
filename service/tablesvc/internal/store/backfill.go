package store

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/kv"
)

const (
	backfillItems = 1000
	backfillBytes = 512 << 10
)

// backfill adds the next page of items to an incomplete index, and activates the index after the last.
// Its position is stored with the entries, so any node can continue.
//
// Writers maintain the index from the moment that it is defined. The backfill adds only entries that
// are missing, on the condition that their items are unchanged. An item that causes a conflict has got
// its entry from the writer, so it cannot cause another.
func (s *Session) backfill(ctx context.Context, t *Table) error {
	t, err := s.unlock(ctx, t)
	if err != nil {
		return err
	}
	x := t.backfilling()
	for limit := backfillItems; ; limit = max(1, limit/4) {
		s.memory.used = 0
		done, err := s.backfillPage(ctx, t, x, limit)
		switch {
		case isConflict(err):
			continue
		case errors.Is(err, errNeedsMemory):
			if err := s.memory.wait(ctx); err != nil {
				return err
			}
			continue
		case err != nil || !done:
			return err
		}
		_, err = s.Alter(ctx, t.Name, func(current *Table) error {
			filled := current.backfilling()
			if current.ID != t.ID || filled == nil || filled.Number != x.Number {
				return errStale
			}
			filled.Backfilling = false
			return nil
		})
		return err
	}
}

func (s *Session) backfillPage(ctx context.Context, t *Table, x *Index, limit int) (done bool, err error) {
	rows, err := s.received(s.kv.Lookup(ctx, s.partition, [][]byte{t.part(x, partCursor)}, t.unchanged()))
	if err != nil {
		return false, err
	}
	cursor, rest := rows[0], kv.Prefix(t.part(nil, partRows))
	if cursor.Revision != 0 {
		rest.Start = cursor.Value
	}
	page, err := s.kv.Scan(ctx, s.partition, kv.Query{Range: rest, MaxItems: limit, MaxBytes: backfillBytes})
	if err != nil || len(page.Items) == 0 {
		return true, err
	}
	m := s.newMutation(t.unchanged(), unchanged(cursor))
	if err := m.addMissingEntries(ctx, t, x, page.Items); err != nil {
		return false, err
	}
	if err := m.put(cursor.Key, append(page.Items[len(page.Items)-1].Key, 0)); err != nil {
		return false, err
	}
	if err := m.commit(ctx); err != nil {
		return false, err
	}
	s.store.Counters.Backfilled.Add(int64(len(page.Items)))
	return page.Next == nil, nil
}

func (m *mutation) addMissingEntries(ctx context.Context, t *Table, x *Index, rows []kv.Item) error {
	var (
		sources []kv.Condition
		entries []entry
		keys    [][]byte
	)
	s := m.session
	for _, row := range rows {
		item, _, err := s.decode(t, row)
		if err != nil {
			return err
		}
		if e := t.entry(x, item); e.key != nil {
			sources, entries, keys = append(sources, unchanged(row)), append(entries, e), append(keys, e.key)
		}
	}
	for i := 0; i < len(keys); {
		existing, err := s.kv.Lookup(ctx, s.partition, keys[i:])
		if err != nil {
			return err
		}
		for _, row := range existing {
			if row.Revision == 0 {
				m.txn.If = append(m.txn.If, sources[i])
				if err := m.replaceEntry(t, x, entry{}, entries[i]); err != nil {
					return err
				}
			}
			i++
		}
	}
	return nil
}
