package store

import (
	"bytes"
	"context"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// mutation builds one key-value transaction.
type mutation struct {
	session *Session
	now     time.Time
	txn     kv.Txn
	bytes   int // of the rows and events so far

	written, expired, skipped int64
}

func (s *Session) newMutation(conditions ...kv.Condition) *mutation {
	return &mutation{session: s, now: s.store.cfg.Now(), txn: kv.Txn{If: conditions}}
}

// grow counts n more bytes. Indexes multiply a request's size, so the limit applies while it expands.
func (m *mutation) grow(n int) error {
	if m.bytes += n; m.bytes > kv.MaxTxnBytes {
		return ErrTooLarge
	}
	return m.session.memory.use(n)
}

func (m *mutation) put(key, value []byte) error {
	m.txn.Put = append(m.txn.Put, kv.Put{Key: key, Value: value})
	return m.grow(len(key) + len(value))
}

func (m *mutation) delete(key []byte) error {
	m.txn.Delete = append(m.txn.Delete, key)
	return m.grow(len(key))
}

func (m *mutation) add(t *Table, x *Index, part byte, delta int) {
	if delta == 0 {
		return
	}
	key := t.part(x, part)
	for i := range m.txn.Add {
		if bytes.Equal(m.txn.Add[i].Key, key) {
			m.txn.Add[i].Delta += int64(delta)
			return
		}
	}
	m.txn.Add = append(m.txn.Add, kv.Add{Key: key, Delta: int64(delta)})
}

// resize adjusts the counters of a table or index in which next replaces old. Either may be nil.
func (m *mutation) resize(t *Table, x *Index, old, next attr.Item) {
	m.add(t, x, partCount, min(len(next), 1)-min(len(old), 1))
	m.add(t, x, partBytes, next.Size()-old.Size())
}

// apply adds everything that follows from replacing w.Old by w.New.
func (m *mutation) apply(ctx context.Context, w *Write) error {
	if w.Old.Equal(w.New) {
		return nil
	}
	m.written++
	if w.Action == expire {
		m.expired++
	}
	if w.Table.Captured() {
		if err := m.capture(w); err != nil {
			return err
		}
	}
	for _, x := range w.Table.allIndexes() {
		if err := m.reindex(ctx, w, x); err != nil {
			return err
		}
	}
	m.resize(w.Table, nil, w.Old, w.New)
	if w.New == nil {
		return m.delete(w.row.Key)
	}
	return m.put(w.row.Key, w.Table.encodeItem(w.row.Key, w.changedUs, w.New))
}

// entry is an item's row in an index. It is zero if the item is not in the index.
type entry struct {
	key       []byte
	projected attr.Item
	// stored is the whole item in a local index, whose queries may ask for any attribute.
	stored attr.Item
}

func (t *Table) entry(x *Index, item attr.Item) entry {
	if x.Key.check(item) != nil {
		return entry{}
	}
	e := entry{key: t.rowKey(x, item), projected: t.Project(x, item), stored: item}
	if !x.Local {
		e.stored = e.projected
	}
	return e
}

func (m *mutation) reindex(ctx context.Context, w *Write, x *Index) error {
	old, next := w.Table.entry(x, w.Old), w.Table.entry(x, w.New)
	if x.Backfilling && old.key != nil {
		// The counters stay exact only if the writer knows whether the backfill has been here.
		row, err := m.session.kv.Get(ctx, m.session.partition, old.key)
		if err != nil {
			return err
		}
		m.txn.If = append(m.txn.If, unchanged(row))
		if row.Revision == 0 {
			old = entry{}
		}
	}
	if units := entryUnits(old, next); units > 0 && x != w.Table.Expiry {
		if w.IndexUnits == nil {
			w.IndexUnits = map[*Index]int{}
		}
		w.IndexUnits[x] = units
	}
	return m.replaceEntry(w.Table, x, old, next)
}

func (m *mutation) replaceEntry(t *Table, x *Index, old, next entry) error {
	m.resize(t, x, old.projected, next.projected)
	if old.key != nil && !bytes.Equal(old.key, next.key) {
		if err := m.delete(old.key); err != nil {
			return err
		}
	}
	if next.key == nil || old.stored.Equal(next.stored) {
		return nil
	}
	return m.put(next.key, t.encodeItem(next.key, 0, next.stored))
}

// WriteUnits returns the capacity that DynamoDB charges for writing an item: one unit per started KB.
func WriteUnits(item attr.Item) int { return (item.Size() + 1023) / 1024 }

func entryUnits(old, next entry) int {
	switch {
	case old.projected.Equal(next.projected):
		return 0
	case bytes.Equal(old.key, next.key):
		return max(WriteUnits(old.projected), WriteUnits(next.projected))
	}
	return WriteUnits(old.projected) + WriteUnits(next.projected)
}

func (m *mutation) commit(ctx context.Context) error {
	if m.bytes == 0 {
		return nil
	}
	if m.txn.Size() > kv.MaxTxnBytes { // with its conditions and counters
		return ErrTooLarge
	}
	s := m.session
	if _, err := s.kv.Commit(ctx, s.partition, m.txn); err != nil {
		return err
	}
	c := &s.store.Counters
	c.Written.Add(m.written)
	c.Expired.Add(m.expired)
	c.Captured.Add(int64(len(m.txn.Emit)))
	c.Skipped.Add(m.skipped)
	return nil
}
