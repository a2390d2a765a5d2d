package dynamodb

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

// meter adds up the capacity that DynamoDB would charge for a request. Nothing is throttled by it.
// A nil meter, for a request that does not ask, does nothing.
type meter struct {
	byIndex bool
	// alsoAs is a second member that holds the units. Transactions say whether they read or wrote.
	alsoAs string
	tables []*usage
}

type usage struct {
	table *store.Table
	total float64
	parts map[string]float64 // by index name; "" is the table
}

func (c call) meter() *meter {
	if mode := c.Get("ReturnConsumedCapacity").View(); mode == "TOTAL" || mode == "INDEXES" {
		return &meter{byIndex: mode == "INDEXES"}
	}
	return nil
}

func (c call) transactionMeter(alsoAs string) *meter {
	m := c.meter()
	if m != nil {
		m.alsoAs = alsoAs
	}
	return m
}

func (m *meter) add(t *store.Table, x *store.Index, units float64) {
	i := slices.IndexFunc(m.tables, func(u *usage) bool { return u.table.Name == t.Name })
	if i < 0 {
		i, m.tables = len(m.tables), append(m.tables, &usage{table: t, parts: map[string]float64{}})
	}
	var part string
	if x != nil {
		part = x.Name
	} else if m.alsoAs != "" { // a transaction prepares and commits each item
		units *= 2
	}
	m.tables[i].total += units
	m.tables[i].parts[part] += units
}

func (m *meter) read(t *store.Table, x *store.Index, bytes int, consistent bool) {
	if m == nil {
		return
	}
	const unitBytes = 4096
	units := float64(max(1, (bytes+unitBytes-1)/unitBytes))
	if !consistent {
		units /= 2
	}
	m.add(t, x, units)
}

func (m *meter) wrote(writes ...*store.Write) {
	if m == nil {
		return
	}
	for _, w := range writes {
		if w.Replayed {
			m.alsoAs = "ReadCapacityUnits"
			m.read(w.Table, nil, w.Old.Size(), true)
			continue
		}
		m.add(w.Table, nil, float64(max(1, store.WriteUnits(w.Old), store.WriteUnits(w.New))))
		for x, units := range w.IndexUnits {
			m.add(w.Table, x, float64(units))
		}
	}
}

// writeOne writes the ConsumedCapacity of an operation on one table.
func (m *meter) writeOne(o shape.Out) {
	if m != nil {
		o.Struct("ConsumedCapacity", m.usage(m.tables[0]))
	}
}

// writeList writes the ConsumedCapacity of a batch or transaction.
func (m *meter) writeList(o shape.Out) {
	if m != nil {
		shapes.WriteList(o, "ConsumedCapacity", m.tables, func(o shape.Out, u *usage) { m.usage(u)(o) })
	}
}

func (m *meter) units(units float64) shape.Reply {
	return func(o shape.Out) {
		o.Float("CapacityUnits", units)
		if m.alsoAs != "" {
			o.Float(m.alsoAs, units)
		}
	}
}

func (m *meter) usage(u *usage) shape.Reply {
	return func(o shape.Out) {
		o.Text("TableName", u.table.Name)
		m.units(u.total)(o)
		if !m.byIndex {
			return
		}
		o.Struct("Table", m.units(u.parts[""]))
		for _, kind := range indexKinds {
			used := slices.DeleteFunc(kind.of(u.table), func(x *store.Index) bool { return u.parts[x.Name] == 0 })
			if len(used) == 0 {
				continue
			}
			o.Struct(kind.member, func(o shape.Out) {
				for _, x := range used {
					o.Key(x.Name)
					o.Item(m.units(u.parts[x.Name]))
				}
			})
		}
	}
}

// collections are the ItemCollectionMetrics of a request, by table.
type collections []tableCollections

type tableCollections struct {
	table string
	keys  []attr.Item
	// Sizes are not tracked by hash key, so the estimate ranges up to the size of the whole table.
	maxGB int64
}

// collections must be called before the writes are applied, because it can fail.
func (c call) collections(ctx context.Context, writes ...*store.Write) (all collections, err error) {
	if c.Get("ReturnItemCollectionMetrics").View() != "SIZE" {
		return nil, nil
	}
	for _, w := range writes {
		local := localIndexes.of(w.Table)
		if len(local) == 0 || w.Action == store.Check {
			continue
		}
		i := slices.IndexFunc(all, func(t tableCollections) bool { return t.table == w.Table.Name })
		if i < 0 {
			sizes, err := c.session.Sizes(ctx, w.Table)
			if err != nil {
				return nil, err
			}
			bytes := sizes[""].Bytes
			for _, x := range local {
				bytes += sizes[x.Name].Bytes
			}
			i, all = len(all), append(all, tableCollections{table: w.Table.Name, maxGB: bytes>>30 + 1})
		}
		if key := w.Item.Pick(w.Table.Key.Hash.Name); !slices.ContainsFunc(all[i].keys, key.Equal) {
			all[i].keys = append(all[i].keys, key)
		}
	}
	return all, nil
}

func (t tableCollections) metrics(key attr.Item) shape.Reply {
	return func(o shape.Out) {
		writeItem(o, "ItemCollectionKey", key)
		o.List("SizeEstimateRangeGB", func(o shape.Out) {
			o.Encoder.Float(0)
			o.Encoder.Float(float64(t.maxGB))
		})
	}
}

func (c collections) writeOne(o shape.Out) {
	if len(c) > 0 {
		o.Struct("ItemCollectionMetrics", c[0].metrics(c[0].keys[0]))
	}
}

func (c collections) writeMap(o shape.Out) {
	if len(c) == 0 {
		return
	}
	o.Struct("ItemCollectionMetrics", func(o shape.Out) {
		for _, t := range c {
			writeListEntry(o, t.table, func(o shape.Out) {
				for _, key := range t.keys {
					o.Item(t.metrics(key))
				}
			})
		}
	})
}
