package resource

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// table reads and writes the rows of a Collection. It is not generic, so the binary has one copy of it.
type table struct {
	env  *service.Env
	feed *feed // nil unless the collection is watched

	// These are copied from the Definition.
	partition             kv.Partition
	kind, countKind, noun string
	quota                 Quota
	unique                bool
}

// listRows returns the rows of a page of resources, each followed by its parts, and the size of the main rows.
func (t *table) listRows(ctx context.Context, prefix []byte, page Page, parts []string) (items []kv.Item, next string, size int, err error) {
	items, next, err = kvdoc.Partition{Store: t.env.KV, Name: t.partition}.List(ctx, prefix, page)
	var keys [][]byte
	for i := range items {
		items[i].Key = slices.Concat(prefix, items[i].Key)
		keys, size = append(keys, rowKeys(t.kind, parts, items[i].Key)...), size+len(items[i].Value)
	}
	width := 1 + len(parts)
	if width > 1 { // the main rows are read again, so that each matches its parts
		for items = nil; len(keys) > 0 && err == nil; {
			var rows []kv.Item
			rows, err = t.env.KV.Lookup(ctx, t.partition, keys[:min(len(keys), kv.MaxLookupKeys)])
			whole := len(rows) - len(rows)%width // a lookup can end early
			items, keys = append(items, rows[:whole]...), keys[whole:]
		}
	}
	return items, next, size, err
}

// write makes txn replace rows with values. A nil value deletes its row.
func (t *table) write(txn *kv.Txn, rows []kv.Item, values [][]byte) {
	t.feed.mark(txn)
	for i, row := range rows {
		if values[i] == nil {
			txn.Delete = append(txn.Delete, row.Key)
		} else {
			txn.Put = append(txn.Put, kv.Put{Key: row.Key, Value: values[i]})
		}
	}
}

// count adds a created or deleted resource to the quota's counter.
func (t *table) count(ctx context.Context, txn *kv.Txn, of stream.Realm, name string, created bool) error {
	q, kind := t.quota, cmp.Or(t.countKind, t.kind+"-count")
	if q.Limit == 0 {
		return nil
	}
	add := kv.Add{Key: kvdoc.Key(kind, of), Delta: -1}
	if q.AllRegions {
		add.Key = []byte(kind + "/" + of.Account)
	}
	if created {
		item, err := t.env.KV.Get(ctx, t.partition, add.Key)
		if err != nil {
			return err
		}
		used := item.Counter()
		for _, earlier := range txn.Add { // a transaction can create several
			if bytes.Equal(earlier.Key, add.Key) {
				used += earlier.Delta
			}
		}
		if used >= q.Limit {
			return fail(q.Exceeded, of, name, stream.CodeLimitExceeded, "%s %s cannot be created: account %s has reached the limit of %d. Delete one first.", t.noun, name, of.Account, q.Limit)
		}
		txn.If, add.Delta = append(txn.If, kv.Condition{Key: add.Key, Revision: item.Revision}), 1
	}
	txn.Add = append(txn.Add, add)
	return nil
}

// commit tries to resolve an unknown outcome if the layout allows it, because an SDK would repeat the
// request and be told that its own change is a conflict. Repeating txn is safe: its writes falsify its conditions.
func (t *table) commit(ctx context.Context, txn kv.Txn) error {
	store, partition := t.env.KV, t.partition
	_, err := store.Commit(ctx, partition, txn)
	if err == nil || kv.OutcomeUnknown(err) {
		defer t.feed.announce(ctx)
	}
	if !kv.OutcomeUnknown(err) || !t.unique {
		return err
	}
	if _, again := store.Commit(ctx, partition, txn); again == nil {
		return nil
	}
	if len(txn.Put) > 0 {
		last := txn.Put[len(txn.Put)-1]
		if item, readErr := store.Get(ctx, partition, last.Key); readErr == nil && bytes.Equal(item.Value, last.Value) {
			return nil
		}
	}
	return err
}
