package catalog

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/stream"
)

// errStop ends a scan or an edit early. It never leaves the package.
var errStop = errors.New("stop")

// PartitionSet gives access to the partitions of one table in bounded memory. It never refers to a
// later table of the same name. It is safe for concurrent use.
type PartitionSet struct {
	Table Table // the latest version when the set was opened

	catalog    *Catalog
	id         partrows.ID
	pagePrefix string
}

// OpenPartitions returns the partitions of a table, without reading any.
func (c *Catalog) OpenPartitions(ctx context.Context, of stream.Realm, database, table string) (*PartitionSet, error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, err
	}
	return c.partitionSet(of, database, h), nil
}

func (c *Catalog) partitionSet(of stream.Realm, database string, h *history) *PartitionSet {
	t := h.table(database, h.latest())
	id := partrows.ID{Account: of.Account, Table: h.ID}
	return &PartitionSet{Table: t, catalog: c, id: id, pagePrefix: place(partitions, of, database, t.Name, h.ID) + "/"}
}

// PartitionQuery selects partitions. The zero value selects all.
type PartitionQuery struct {
	Filter Filter
	// Within lets the scan skip the partitions outside it. It is only a hint.
	Within partkey.Bound
	After  []string // only partitions with greater values
	// ValuesOnly allows the scan to leave all other fields empty, which is faster.
	ValuesOnly bool
	// BudgetBytes, if positive, allows the scan to stop after it has read about that much.
	BudgetBytes int
}

func (q *PartitionQuery) wants(values []string) bool { return q.Filter == nil || q.Filter(values) }

// Scan visits the selected partitions in the text order of their values, each with its approximate
// stored size. It stops at visit's first error. If the budget runs out, resume is the After with
// which to continue. Partitions that exist throughout are visited once; visit may change the table.
func (s *PartitionSet) Scan(ctx context.Context, q PartitionQuery, visit func(p Partition, bytes int) error) (resume []string, err error) {
	rows, documents, err := s.forReading(ctx)
	if err != nil {
		return nil, err
	}
	if rows == nil {
		return nil, s.scanPages(documents, q, visit)
	}
	return rows.Scan(ctx, q.Within, q.After, q.BudgetBytes, func(row partrows.Row) error {
		if !q.wants(row.Values) {
			return nil
		}
		if q.ValuesOnly {
			return visit(Partition{Values: row.Values}, len(row.Data))
		}
		e, err := decodeEntry(row.Data)
		if err != nil {
			return err
		}
		e.Partition.inherit(s.Table.StorageDescriptor)
		return visit(e.Partition, len(row.Data))
	})
}

// Any reports whether a query selects a partition.
func (s *PartitionSet) Any(ctx context.Context, q PartitionQuery) (bool, error) {
	q.ValuesOnly, q.BudgetBytes = true, 0
	_, err := s.Scan(ctx, q, func(Partition, int) error { return errStop })
	if err == errStop {
		return true, nil
	}
	return false, err
}

// Find visits the wanted partitions that exist, in request order and each with its index in wanted.
// It stops at visit's first error.
func (s *PartitionSet) Find(ctx context.Context, wanted [][]string, visit func(i int, p Partition) error) error {
	for _, values := range wanted {
		if err := checkValues(&s.Table.TableInput, values); err != nil {
			return err
		}
	}
	return s.get(ctx, wanted, func(i int, e *entry) error {
		e.Partition.inherit(s.Table.StorageDescriptor)
		return visit(i, e.Partition)
	})
}

func (s *PartitionSet) get(ctx context.Context, wanted [][]string, visit func(int, *entry) error) error {
	rows, documents, err := s.forReading(ctx)
	if err != nil {
		return err
	}
	if rows == nil {
		return s.getFromPages(documents, wanted, visit)
	}
	return rows.Get(ctx, wanted, func(i int, data []byte) error {
		e, err := decodeEntry(data)
		if err != nil {
			return err
		}
		return visit(i, e)
	})
}

// getOne returns a partition, or nil.
func (s *PartitionSet) getOne(ctx context.Context, values []string) (found *entry, err error) {
	err = s.get(ctx, [][]string{values}, func(_ int, e *entry) error {
		found = e
		return nil
	})
	return found, err
}

// entry is all that is stored of a partition. As JSON it is the value of a row.
type entry struct {
	Format     int
	Partition  Partition
	Statistics Statistics `json:",omitempty"`
}

func (e entry) encode() ([]byte, error) {
	e.Format = format
	data, err := json.Marshal(e)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInternal, err, "encode a partition")
	}
	return data, nil
}

func decodeEntry(data []byte) (*entry, error) {
	var e entry
	if err := json.Unmarshal(data, &e); err != nil {
		return nil, stream.Wrap(stream.CodeCorrupt, err, "read a partition")
	}
	if e.Format != format {
		return nil, stream.Errorf(stream.CodeUnavailable, "a partition has format %d, written by a newer version of Runnel; upgrade this node", e.Format)
	}
	return &e, nil
}

// editor returns the replacement for the partition at an index. Nil stands for no partition. It may
// modify old unless it fails, and may be called more than once.
type editor func(i int, old *entry) (*entry, error)

// editRows is PartitionSet.edit for partitions in rows.
func editRows(ctx context.Context, rows *partrows.Table, which [][]string, change editor) []error {
	return rows.Edit(ctx, which, func(i int, data []byte) (_ []byte, err error) {
		var e *entry
		if len(data) > 0 {
			if e, err = decodeEntry(data); err != nil {
				return nil, err
			}
		}
		if e, err = change(i, e); e == nil || err != nil {
			return nil, err
		}
		return e.encode()
	})
}
