package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Limits of one page of a scan.
const (
	MaxPageItems     = 10_000
	MaxPageBytes     = 4 << 20
	defaultPageBytes = 1 << 20
)

// Item is a key with its value.
type Item struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
	// Revision is that of the transaction that last wrote the item, or 0 if it does not exist.
	Revision uint64 `json:"revision"`
}

const counterBytes = 8

// Counter returns the value of an item that [Add] maintains. An absent item, or one whose value does
// not have 8 bytes, counts as 0.
func (i Item) Counter() int64 { return counterOf(i.Value) }

func counterOf(value []byte) int64 {
	if len(value) != counterBytes {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value))
}

// itemState is what conditions and counters need of an item.
type itemState struct {
	revision uint64
	counter  int64
}

// readState reads the item at a storage key without copying its value.
func readState(from storage.Reader, k []byte) (itemState, error) {
	v, closer, err := from.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return itemState{}, nil
	}
	if err != nil {
		return itemState{}, err
	}
	var item rowform.Item
	err = rowform.Decode(k, v, &item)
	state := itemState{item.Revision, counterOf(item.Value)}
	return state, errors.Join(err, closer.Close())
}

// Query selects a page of items.
type Query struct {
	Range   Range `json:"range"`
	Reverse bool  `json:"reverse"` // return the greatest key first
	// MaxItems is at most MaxPageItems, which is the default.
	MaxItems int `json:"maxItems"`
	// MaxBytes limits the keys and values of the page, except that a page always has room for one
	// item. It is at most MaxPageBytes, and 1 MiB by default.
	MaxBytes int `json:"maxBytes"`
}

// Page is a consistent view of consecutive items.
type Page struct {
	Items []Item `json:"items"`
	// Next selects the following page. It is nil if the range has no more items.
	Next *Query `json:"next"`
}

func (q *Query) check() error {
	if q.MaxItems < 0 || q.MaxItems > MaxPageItems || q.MaxBytes < 0 || q.MaxBytes > MaxPageBytes {
		return invalid("a page is limited to %d items and %d bytes; the scan asks for %d and %d", MaxPageItems, MaxPageBytes, q.MaxItems, q.MaxBytes)
	}
	return q.Range.check()
}

// after returns the query for the items that follow the key last.
func (q Query) after(last []byte) *Query {
	if q.Reverse {
		q.Range.End = bytes.Clone(last)
	} else {
		q.Range.Start = append(bytes.Clone(last), 0)
	}
	return &q
}

func readItem(from storage.Reader, group uint32, p Partition, k []byte) (Item, error) {
	var item rowform.Item
	if _, err := rowform.Load(from, key.KVItem(group, string(p), k), &item); err != nil {
		return Item{}, err
	}
	return Item{Key: k, Value: item.Value, Revision: item.Revision}, nil
}

func readPage(from storage.Reader, group uint32, p Partition, q Query) (Page, error) {
	var page Page
	prefix := len(key.KVItem(group, string(p), nil))
	maxItems, room := cmp.Or(q.MaxItems, MaxPageItems), cmp.Or(q.MaxBytes, defaultPageBytes)
	err := rowform.Scan(from, q.Range.span(group, p), q.Reverse, func(k, v []byte) error {
		var item rowform.Item
		if err := rowform.Decode(k, v, &item); err != nil {
			return err
		}
		room -= len(k) - prefix + len(item.Value)
		if n := len(page.Items); n == maxItems || n > 0 && room < 0 {
			page.Next = q.after(page.Items[n-1].Key)
			return rowform.ErrStop
		}
		page.Items = append(page.Items, Item{Key: bytes.Clone(k[prefix:]), Value: bytes.Clone(item.Value), Revision: item.Revision})
		return nil
	})
	if err != nil {
		return Page{}, err
	}
	return page, nil
}
