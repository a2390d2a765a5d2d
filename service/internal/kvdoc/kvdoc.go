// Package kvdoc keeps versioned JSON documents in the key-value store. See docs/internals/formats/query.md.
// Services keep their resources in package resource, which builds on it, and use it for other rows.
package kvdoc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const version = 1

// Key returns KIND/ACCOUNT/REGION/NAME/…. If the last name is empty, the key is a prefix for List.
func Key(kind string, realm stream.Realm, names ...string) []byte {
	return []byte(strings.Join(append([]string{kind, realm.Account, realm.Region}, names...), "/"))
}

// Encode returns the stored form of a document, whose type must have a JSON encoding.
func Encode(document any) []byte {
	b := bytes.NewBuffer([]byte{version})
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	if err := e.Encode(document); err != nil {
		panic(err)
	}
	return b.Bytes()[:b.Len()-1]
}

// Decode returns the document in an item, or nil if the item does not exist.
func Decode[T any](item kv.Item) (*T, error) {
	if item.Revision == 0 {
		return nil, nil
	}
	document := new(T)
	if text, ok := bytes.CutPrefix(item.Value, []byte{version}); !ok || json.Unmarshal(text, document) != nil {
		return nil, stream.Errorf(stream.CodeCorrupt, "the stored item %q is corrupt, or was written by a newer release", item.Key)
	}
	return document, nil
}

// Partition is a partition of documents.
type Partition struct {
	Store *kv.Store
	Name  kv.Partition
}

// Get returns the document at key, or nil. If txn is not nil, it gains the condition that the
// document is unchanged.
func Get[T any](ctx context.Context, p Partition, key []byte, txn *kv.Txn) (*T, error) {
	item, err := p.Store.Get(ctx, p.Name, key)
	if err != nil {
		return nil, err
	}
	if txn != nil {
		txn.If = append(txn.If, kv.Condition{Key: key, Revision: item.Revision})
	}
	return Decode[T](item)
}

// Put adds the writing of a document to txn.
func Put(txn *kv.Txn, key []byte, document any) {
	txn.Put = append(txn.Put, kv.Put{Key: key, Value: Encode(document)})
}

// Update commits the transaction that build fills, unless it has neither puts nor deletes. It
// starts again whenever a condition fails.
func (p Partition) Update(ctx context.Context, build func(*kv.Txn) error) error {
	for {
		var txn kv.Txn
		if err := build(&txn); err != nil || len(txn.Put)+len(txn.Delete) == 0 {
			return err
		}
		_, err := p.Store.Commit(ctx, p.Name, txn)
		if _, conflict := errors.AsType[*kv.ConditionError](err); !conflict {
			return err
		}
	}
}

// Page selects a part of a listing.
type Page struct {
	After   string // the token that the previous page returned, or ""
	Limit   int
	Reverse bool
}

// List returns a page of the items under prefix, with the prefix removed from their keys, and the
// token of the next page, or "" at the end.
func (p Partition) List(ctx context.Context, prefix []byte, page Page) (items []kv.Item, next string, err error) {
	keys := kv.Prefix(prefix)
	if after := string(prefix) + page.After; page.After != "" && page.Reverse {
		keys.End = []byte(after)
	} else if page.After != "" {
		keys.Start = []byte(after + "\x00")
	}
	found, err := p.Store.Scan(ctx, p.Name, kv.Query{Range: keys, Reverse: page.Reverse, MaxItems: page.Limit})
	for _, item := range found.Items {
		item.Key = item.Key[len(prefix):]
		items = append(items, item)
		if found.Next != nil {
			next = string(item.Key)
		}
	}
	return items, next, err
}

// Names is like List, but returns only the keys.
func (p Partition) Names(ctx context.Context, prefix []byte, page Page) (names []string, next string, err error) {
	items, next, err := p.List(ctx, prefix, page)
	return lists.Map(items, func(item kv.Item) string { return string(item.Key) }), next, err
}
