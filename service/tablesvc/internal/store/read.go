package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/stream"
)

// maxPageBytes limits the items that one page examines.
const maxPageBytes = 1 << 20

// ErrDuplicate reports that a request names an item twice.
var ErrDuplicate = attr.Invalidf("Provided list of item keys contains duplicates")

// Ref names an item.
type Ref struct {
	Table *Table
	Key   attr.Item
}

func checkDistinct(keys [][]byte) error {
	for i, k := range keys {
		for _, earlier := range keys[:i] {
			if bytes.Equal(k, earlier) {
				return ErrDuplicate
			}
		}
	}
	return nil
}

// Get returns items from one linearizable snapshot, with nil for those that do not exist. If they
// exceed kv.MaxLookupBytes, it returns only the first ones.
func (s *Session) Get(ctx context.Context, refs ...Ref) ([]attr.Item, error) {
	keys := make([][]byte, len(refs))
	for i, ref := range refs {
		if err := ref.Table.CheckKey(ref.Key); err != nil {
			return nil, err
		}
		keys[i] = ref.Table.rowKey(nil, ref.Key)
	}
	if err := checkDistinct(keys); err != nil {
		return nil, err
	}
	rows, err := s.received(s.kv.Lookup(ctx, s.partition, keys, s.definitions()...))
	if err != nil {
		return nil, err
	}
	items := make([]attr.Item, len(rows))
	for i, row := range rows {
		if items[i], _, err = s.decode(refs[i].Table, row); err != nil {
			return nil, err
		}
	}
	s.store.Counters.Read.Add(int64(len(items)))
	return items, nil
}

// Query selects a page of a table or index.
type Query struct {
	Table             *Table
	Index             *Index             // nil for the table; a local index returns whole items
	Key               *expr.KeyCondition // nil for a scan
	Reverse           bool
	Segment, Segments int64     // of a parallel scan; Segments is 0 otherwise
	After             attr.Item // exclusive start key, which need not be that of an item
	Limit             int       // of the items examined; 0 for none
	Filter            *expr.Condition
	CountOnly         bool
}

// Page is the result of a Query.
type Page struct {
	Items                   []attr.Item
	Count                   int // after the filter
	Examined, ExaminedBytes int
	Last                    attr.Item // the next page's After; nil at the end
}

// Read returns a page. It reflects every write that was acknowledged before the call.
func (s *Session) Read(ctx context.Context, q Query) (Page, error) {
	bounds, err := q.bounds()
	if err != nil {
		return Page{}, err
	}
	var page Page
	for next := (&kv.Query{Range: bounds, Reverse: q.Reverse}); next != nil && page.Last == nil; {
		if q.Limit > 0 {
			next.MaxItems = min(q.Limit-page.Examined, kv.MaxPageItems)
		}
		const slack = 64 << 10 // rows are larger than their items
		next.MaxBytes = maxPageBytes - page.ExaminedBytes + slack
		found, err := s.kv.Scan(ctx, s.partition, *next)
		rows, err := s.received(found.Items, err)
		if err != nil {
			return Page{}, err
		}
		err = s.examine(ctx, &q, rows, &page)
		if stream.CodeOf(err) == stream.CodeCorrupt { // a newer definition may have begun encryption
			err = cmp.Or(s.verify(ctx, q.Table), err)
		}
		if err != nil {
			return Page{}, err
		}
		s.memory.used -= int64(rowsMemory(rows))
		next = found.Next
	}
	// A deleted table or index has no rows, so its page ends early and must not pass for the last one.
	// A full page proves that it still existed.
	if page.Last == nil {
		if err := s.verify(ctx, q.Table); err != nil {
			return Page{}, err
		}
	}
	s.store.Counters.Read.Add(int64(page.Examined))
	return page, nil
}

// verify returns errStale if a definition is out of date.
func (s *Session) verify(ctx context.Context, t *Table) error {
	_, err := s.received(s.kv.Lookup(ctx, s.partition, nil, t.unchanged()))
	return err
}

// examine adds rows to the page until it is full.
func (s *Session) examine(ctx context.Context, q *Query, rows []kv.Item, page *Page) error {
	for _, row := range rows {
		if err := ended(ctx); err != nil {
			return err
		}
		item, _, err := q.Table.decodeItem(row)
		if err != nil {
			return err
		}
		page.Examined++
		page.ExaminedBytes += item.Size()
		if q.Filter.Match(item) {
			page.Count++
			if !q.CountOnly {
				if err := s.memory.use(itemMemory(row, item)); err != nil {
					return err
				}
				page.Items = append(page.Items, item)
			}
		}
		if page.Examined == q.Limit || page.ExaminedBytes >= maxPageBytes {
			page.Last = q.Table.KeyOf(q.Index, item)
			break
		}
	}
	return nil
}

// bounds returns the rows that remain to be read.
func (q *Query) bounds() (kv.Range, error) {
	r, err := q.wholeRange()
	if err != nil || q.After == nil {
		return r, err
	}
	t := q.Table
	if len(t.KeyOf(q.Index, q.After)) != len(q.After) || t.Key.check(q.After) != nil || t.Schema(q.Index).check(q.After) != nil {
		return r, attr.Invalidf("The provided starting key is invalid: The provided key element does not match the schema")
	}
	after := t.rowKey(q.Index, q.After)
	outside := bytes.Compare(after, r.Start) < 0 || bytes.Compare(after, r.End) >= 0
	switch {
	case outside && q.Key != nil:
		return r, attr.Invalidf("The provided starting key is outside query boundaries based on provided conditions")
	case outside:
		return r, attr.Invalidf("The provided starting key is invalid: Invalid ExclusiveStartKey. "+
			"Please use ExclusiveStartKey with correct Segment. TotalSegments: %d Segment: %d", q.Segments, q.Segment)
	case q.Reverse:
		r.End = after
	default:
		r.Start = append(after, 0)
	}
	return r, nil
}

func (q *Query) wholeRange() (r kv.Range, err error) {
	t := q.Table
	if q.Key != nil {
		schema := t.Schema(q.Index)
		keys, err := q.Key.Bind(schema.Hash.typed(), schema.Sort.typed())
		if err != nil {
			return r, err
		}
		r.Start, r.End = keys.Bounds(t.collectionKey(q.Index, keys.Hash))
		return r, schema.checkLength(schema.Hash, keys.Hash)
	}
	r = kv.Prefix(t.part(q.Index, partRows))
	startOf := func(segment int64) []byte {
		return binary.BigEndian.AppendUint32(t.part(q.Index, partRows), uint32(segment<<32/q.Segments))
	}
	if q.Segment > 0 {
		r.Start = startOf(q.Segment)
	}
	if q.Segment+1 < q.Segments {
		r.End = startOf(q.Segment + 1)
	}
	return r, nil
}

func (a Attribute) typed() expr.KeyAttribute {
	typ, _ := attr.ParseType(a.Type) // None if the schema has no such key
	return expr.KeyAttribute{Name: a.Name, Type: typ}
}
