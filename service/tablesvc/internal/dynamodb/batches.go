package dynamodb

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const (
	maxBatchReads  = 100
	maxBatchWrites = 25
)

var (
	keysAndAttributes = shapes.Structure("KeysAndAttributes",
		shapes.Required("Keys", &shape.Shape{Kind: shape.List, Element: document, Bounds: shape.AtLeast(1)}, "at most 100"), attributesMember, consistentMember, projectionMember, namesMember)
	writeRequest = shapes.Structure("WriteRequest",
		shapes.Optional("PutRequest", shapes.Structure("PutRequest", itemMember), ""), shapes.Optional("DeleteRequest", shapes.Structure("DeleteRequest", keyMember), ""))
)

// tableReads is one table's part of a BatchGetItem.
type tableReads struct {
	name               string // as the request spells it
	in                 shape.Struct
	projection         *expr.Projection
	found, unprocessed []attr.Item
}

func (s service) batchGetItem() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchGetItem", Doc: "Returns up to 100 items from several tables. It needs `dynamodb:BatchGetItem` on each.",
		Notes: []string{"a response holds about 8 MB of items; the other keys are returned in `UnprocessedKeys`."},
		Input: shapes.Structure("BatchGetItemInput",
			shapes.Required("RequestItems", mapOf(nameOrARN, keysAndAttributes), "by table: `Keys`, and the options of GetItem"), capacityMember),
		Errors: []string{awsapi.CodeResourceNotFound}, AnyCaller: true, Unaudited: true, // see authorizedTable
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			tables, refs, err := c.parseBatchReads(ctx)
			if err != nil {
				return nil, err
			}
			items, err := c.session.Get(ctx, refs...)
			if err != nil {
				return nil, err
			}
			used, i := c.meter(), 0
			for _, t := range tables {
				for end := i + t.in.Len("Keys"); i < end; i++ {
					if i >= len(items) {
						t.unprocessed = append(t.unprocessed, refs[i].Key)
						continue
					}
					used.read(refs[i].Table, nil, items[i].Size(), t.in.Bool("ConsistentRead"))
					if items[i] != nil {
						t.found = append(t.found, t.projection.Apply(items[i]))
					}
				}
			}
			return func(o shape.Out) {
				writeBatchReads(o, tables)
				used.writeList(o)
			}, nil
		}),
	}
}

func (c call) parseBatchReads(ctx context.Context) (tables []*tableReads, refs []store.Ref, err error) {
	for name, v := range entries(c.Get("RequestItems")) {
		in := shape.StructOf(keysAndAttributes, v)
		if in.Len("Keys") > maxBatchReads {
			return nil, nil, memberViolation("RequestItems."+name+".member.Keys", shape.TooLong(maxBatchReads))
		}
		if len(refs)+in.Len("Keys") > maxBatchReads {
			return nil, nil, awsapi.Validation("Too many items requested for the BatchGetItem call")
		}
		compiled, err := compile(in)
		if err != nil {
			return nil, nil, err
		}
		t, err := c.authorizedTable(ctx, "BatchGetItem", name)
		if err != nil {
			return nil, nil, err
		}
		for _, k := range in.Get("Keys").Items {
			key, err := attr.ParseItem(k.Bytes)
			if err != nil {
				return nil, nil, err
			}
			refs = append(refs, store.Ref{Table: t, Key: key})
		}
		tables = append(tables, &tableReads{name: name, in: in, projection: compiled.Projection})
	}
	if len(tables) == 0 {
		return nil, nil, awsapi.Validation("The requestItems parameter is required for BatchGetItem")
	}
	return tables, refs, nil
}

func writeBatchReads(o shape.Out, tables []*tableReads) {
	o.Struct("Responses", func(o shape.Out) {
		for _, t := range tables {
			writeListEntry(o, t.name, itemList(t.found))
		}
	})
	o.Struct("UnprocessedKeys", func(o shape.Out) {
		for _, t := range tables {
			if len(t.unprocessed) > 0 {
				o.Key(t.name)
				o.Item(t.writeUnprocessed)
			}
		}
	})
}

// writeUnprocessed writes a request for the remaining keys, with the original options.
func (t *tableReads) writeUnprocessed(o shape.Out) {
	o.List("Keys", itemList(t.unprocessed))
	if name := attributesMember.Name; t.in.Has(name) {
		o.Texts(name, shapes.Texts(t.in.Get(name))...)
	}
	if name := consistentMember.Name; t.in.Has(name) {
		o.Bool(name, t.in.Bool(name))
	}
	if name := projectionMember.Name; t.in.Has(name) {
		o.Text(name, t.in.Text(name))
	}
	if name := namesMember.Name; t.in.Has(name) {
		o.Struct(name, func(o shape.Out) {
			for alias, v := range entries(t.in.Get(name)) {
				o.Key(alias)
				o.Encoder.Text(v.View())
			}
		})
	}
}

func (s service) batchWriteItem() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchWriteItem", Doc: "Puts or deletes up to 25 items in several tables. It needs `dynamodb:BatchWriteItem` on each.",
		Input: shapes.Structure("BatchWriteItemInput",
			shapes.Required("RequestItems", mapOf(nameOrARN, shapes.List(writeRequest, 1, maxBatchWrites)), "by table: a list of `PutRequest` or `DeleteRequest`"),
			capacityMember, collectionsMember),
		Errors: []string{awsapi.CodeResourceNotFound, awsapi.CodeThroughputExceeded}, AnyCaller: true, Unaudited: true, // see authorizedTable
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			writes, err := c.parseBatchWrites(ctx)
			if err != nil {
				return nil, err
			}
			sizes, err := c.collections(ctx, writes...)
			if err != nil {
				return nil, err
			}
			used := c.meter()
			var unprocessed []*store.Write
			if err = c.session.Write(ctx, store.Token{}, writes...); errors.Is(err, store.ErrTooLarge) {
				unprocessed, err = c.writeSeparately(ctx, writes, used)
			} else {
				used.wrote(writes...)
			}
			return func(o shape.Out) {
				o.Struct("UnprocessedItems", func(o shape.Out) { writeRequests(o, unprocessed) })
				used.writeList(o)
				sizes.writeMap(o)
			}, err
		}),
	}
}

func (c call) parseBatchWrites(ctx context.Context) (writes []*store.Write, err error) {
	for name, requests := range entries(c.Get("RequestItems")) {
		if len(writes)+len(requests.Items) > maxBatchWrites {
			return nil, awsapi.Validation("Too many items requested for the BatchWriteItem call")
		}
		t, err := c.authorizedTable(ctx, "BatchWriteItem", name)
		if err != nil {
			return nil, err
		}
		for _, v := range requests.Items {
			var w *store.Write
			switch in := shape.StructOf(writeRequest, v); only(in) {
			case "PutRequest":
				w, err = parseWrite(in.Inner("PutRequest"), store.Put)
			case "DeleteRequest":
				w, err = parseWrite(in.Inner("DeleteRequest"), store.Delete)
			default:
				err = awsapi.Validation("A WriteRequest must contain exactly one of PutRequest and DeleteRequest")
			}
			if err != nil {
				return nil, err
			}
			w.Table, writes = t, append(writes, w)
		}
	}
	if len(writes) == 0 {
		return nil, awsapi.Validation("The requestItems parameter is required for BatchWriteItem")
	}
	return writes, nil
}

// writeSeparately applies a valid batch that is too large for one commit. It stops at the first
// failure, which is an error only if nothing has been written.
func (c call) writeSeparately(ctx context.Context, writes []*store.Write, used *meter) (unprocessed []*store.Write, err error) {
	for i, original := range writes {
		w := *original // its result, which holds the old item, is dropped after each write
		err := c.session.Do(ctx, func() (err error) {
			if w.Table, err = c.tableNamed(ctx, original.Table.Name); err != nil {
				return err
			}
			return c.session.Write(ctx, store.Token{}, &w)
		})
		if err != nil && i == 0 {
			return nil, err
		} else if err != nil {
			return writes[i:], nil
		}
		used.wrote(&w)
	}
	return nil, nil
}

// writeRequests writes the entries of a RequestItems map.
func writeRequests(o shape.Out, writes []*store.Write) {
	for i, first := range writes {
		sameTable := func(w *store.Write) bool { return w.Table == first.Table }
		if slices.ContainsFunc(writes[:i], sameTable) {
			continue
		}
		writeListEntry(o, first.Table.Name, func(o shape.Out) {
			for _, w := range writes[i:] {
				kind, member := "PutRequest", "Item"
				if w.Action == store.Delete {
					kind, member = "DeleteRequest", "Key"
				}
				if sameTable(w) {
					o.Item(func(o shape.Out) { o.Struct(kind, func(o shape.Out) { writeItem(o, member, w.Item) }) })
				}
			}
		})
	}
}
