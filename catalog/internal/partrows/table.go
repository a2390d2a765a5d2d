// Package partrows stores the partitions of catalog tables in the key-value store, one row each. It
// does not interpret the rows. docs/internals/formats/catalog.md has the layout.
//
// Each table also has a state row. Every write is conditional on it, so a partition never exists
// without one, and the state rows list all tables that use space.
package partrows

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Store is the part of *kv.Store that this package uses.
type Store interface {
	Commit(ctx context.Context, p kv.Partition, t kv.Txn) (revision uint64, err error)
	Lookup(ctx context.Context, p kv.Partition, keys [][]byte, unchanged ...kv.Condition) ([]kv.Item, error)
	Scan(ctx context.Context, p kv.Partition, q kv.Query) (kv.Page, error)
}

const (
	// buckets is the number of kv partitions that the accounts are spread over. It is part of the format.
	// An account's tables share one, so that their transactions can keep its size exact.
	buckets = 64

	statePrefix   = "s/"
	rowPrefix     = "p/"
	accountPrefix = "a/"
	// sizeSuffix follows the key of a state row in that of the table's size.
	sizeSuffix = "b"
	// counterSuffixBytes follow it in the key of a shape's counter.
	counterSuffixBytes = 3
)

func bucket(n uint32) kv.Partition { return kv.Partition(fmt.Sprintf("catalog/%02d", n%buckets)) }

var errDropped = stream.Errorf(stream.CodeNotFound, "The table was deleted during the operation.")

// ID identifies the rows of a table. Its fields have no slashes.
type ID struct{ Account, Table string }

// Table is the rows of one table. Its state is that of the time when it was opened.
type Table struct {
	// Progress is what the last Import recorded, or 0.
	Progress byte

	id        ID
	store     Store
	partition kv.Partition
	state     kv.Condition
	prefix    []byte  // of the partitions' keys; has no spare capacity
	size      kv.Item // the counter of the partitions' bytes
	count     int64
	shapes    map[int]partkey.Shapes
}

// Open reads the state of the table with an ID. It writes nothing.
func Open(ctx context.Context, store Store, id ID) (*Table, error) {
	name := id.Account + "/" + id.Table + "/"
	t := &Table{
		id: id, store: store, partition: bucket(crc32.ChecksumIEEE([]byte(id.Account))), shapes: map[int]partkey.Shapes{},
		state: kv.Condition{Key: []byte(statePrefix + name)}, prefix: slices.Clip([]byte(rowPrefix + name)),
		size: kv.Item{Key: []byte(statePrefix + name + sizeSuffix)},
	}
	err := eachItem(ctx, store, t.partition, t.state.Key, func(item kv.Item) error {
		switch suffix := item.Key[len(t.state.Key):]; {
		case len(suffix) == 0 && len(item.Value) == 1:
			t.state.Revision, t.Progress = item.Revision, item.Value[0]
		case string(suffix) == sizeSuffix:
			t.size = item
		case len(suffix) != counterSuffixBytes:
			return stream.Errorf(stream.CodeCorrupt, "the catalog row %q has an unknown format", item.Key)
		case item.Counter() > 0:
			key := int(binary.BigEndian.Uint16(suffix))
			t.shapes[key] = t.shapes[key].With(partkey.Shape(suffix[2]))
			if key == 0 {
				t.count += item.Counter()
			}
		}
		return nil
	})
	return t, err
}

// counterKey returns the key of the number of partitions whose value at an index has a shape.
func (t *Table) counterKey(key int, shape partkey.Shape) []byte {
	return append(binary.BigEndian.AppendUint16(slices.Clip(t.state.Key), uint16(key)), byte(shape))
}

// accountKey returns the key of the sum of the sizes of the account's tables.
func (t *Table) accountKey() []byte { return []byte(accountPrefix + t.id.Account) }

// LastImport returns the transaction that recorded Progress.
func (t *Table) LastImport() (p kv.Partition, revision uint64) { return t.partition, t.state.Revision }

// Drop removes all rows of the table at once, and gives their space back to the account.
func (t *Table) Drop(ctx context.Context) error {
	for now := t; now.state.Revision != 0; {
		_, err := t.store.Commit(ctx, t.partition, kv.Txn{
			If:           []kv.Condition{{Key: now.size.Key, Revision: now.size.Revision}},
			DeleteRanges: []kv.Range{kv.Prefix(t.state.Key), kv.Prefix(t.prefix)},
			Add:          []kv.Add{{Key: t.accountKey(), Delta: -now.size.Counter()}},
		})
		if !isConflict(err) {
			return err
		}
		if now, err = Open(ctx, t.store, t.id); err != nil {
			return err
		}
	}
	return nil
}

// IDs returns the tables that have rows.
func IDs(ctx context.Context, store Store) ([]ID, error) {
	var ids []ID
	for n := range uint32(buckets) {
		err := eachItem(ctx, store, bucket(n), []byte(statePrefix), func(item kv.Item) error {
			account, rest, _ := strings.Cut(string(item.Key[len(statePrefix):]), "/")
			if table, suffix, _ := strings.Cut(rest, "/"); suffix == "" {
				ids = append(ids, ID{account, table})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return ids, nil
}

func eachItem(ctx context.Context, store Store, p kv.Partition, prefix []byte, visit func(kv.Item) error) error {
	for q := (&kv.Query{Range: kv.Prefix(prefix)}); q != nil; {
		page, err := store.Scan(ctx, p, *q)
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			if err := visit(item); err != nil {
				return err
			}
		}
		q = page.Next
	}
	return nil
}
