package catalog

import (
	"bytes"
	"context"
	"slices"

	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// A table's partitions move from pages to rows once the RowStore is enabled:
//
//  1. The first writer, or Migrate, copies the pages in order. Each transaction also advances the
//     table's progress, so any number of nodes can help, or resume after a crash.
//  2. The last transaction sets the progress to inRows. Until then, readers use the pages.
//  3. Migrate deletes the pages, once every replica has the rows.
//
// Nothing locks the pages. Instead, a caller that has used them checks afterwards that they were
// still valid, and otherwise repeats its work on the rows. No step needs room for documents.

// A table's progress is the number of the next page to copy, or one of these.
const (
	inRows       = pages
	staysInPages = 255 // a partition does not fit in a row
)

// importBytes limits the pages of one transaction. It is the size of the largest document, which holds
// fewer partitions than a transaction can.
const importBytes = 400 << 10

// RowStore holds partitions, one row each.
type RowStore interface {
	partrows.Store
	// Enabled reports whether rows may be used. Once any node has seen true, all do.
	Enabled(ctx context.Context) (bool, error)
	// AwaitBackup implements Catalog.AwaitBackup.
	AwaitBackup(ctx context.Context) error
	// CheckReplicated returns an error unless every replica of a partition has applied a revision.
	CheckReplicated(ctx context.Context, p kv.Partition, revision uint64) error
}

// AwaitBackup returns when no backup is choosing its snapshots, which it takes at different moments. A
// backup that has anything written after the call has all rows written before it. It fails only if ctx ends.
func (c *Catalog) AwaitBackup(ctx context.Context) error {
	if c.cfg.Rows == nil {
		return nil
	}
	return c.cfg.Rows.AwaitBackup(ctx)
}

func (c *Catalog) rowsEnabled(ctx context.Context) (bool, error) {
	if c.cfg.Rows == nil {
		return false, nil
	}
	return c.cfg.Rows.Enabled(ctx)
}

// openRows returns the rows of a table, or nil if rows are not enabled.
func (c *Catalog) openRows(ctx context.Context, id partrows.ID) (*partrows.Table, error) {
	if enabled, err := c.rowsEnabled(ctx); err != nil || !enabled {
		return nil, err
	}
	return partrows.Open(ctx, c.cfg.Rows, id)
}

// forReading returns the table's rows, or else a snapshot of its pages. It writes nothing.
func (s *PartitionSet) forReading(ctx context.Context) (*partrows.Table, []Document, error) {
	rows, err := s.catalog.openRows(ctx, s.id)
	if err != nil || rows != nil && rows.Progress == inRows {
		return rows, nil, err
	}
	documents, err := s.catalog.cfg.Store.Documents(ctx, s.pagePrefix)
	if err != nil {
		return nil, nil, err
	}
	// Some pages may have been deleted if the table has moved in the meantime.
	rows, err = s.catalog.openRows(ctx, s.id)
	if err != nil || rows != nil && rows.Progress == inRows {
		return rows, nil, err
	}
	return nil, documents, nil
}

// forWriting moves the table to rows and returns them. It returns nil if the table must use pages.
func (s *PartitionSet) forWriting(ctx context.Context) (*partrows.Table, error) {
	for {
		rows, err := s.catalog.openRows(ctx, s.id)
		switch {
		case err != nil || rows == nil || rows.Progress == staysInPages:
			return nil, err
		case rows.Progress == inRows:
			return rows, nil
		}
		if err := s.copyNextPages(ctx, rows); err != nil {
			return nil, err
		}
	}
}

func (s *PartitionSet) copyNextPages(ctx context.Context, rows *partrows.Table) error {
	documents, err := s.catalog.cfg.Store.Documents(ctx, s.pagePrefix)
	if err != nil {
		return err
	}
	var batch []partrows.Row
	next := rows.Progress
	for size := 0; next < pages; next++ {
		name := s.pageName(next)
		at := slices.IndexFunc(documents, func(d Document) bool { return d.Name == name })
		if at < 0 {
			continue
		}
		if size += len(documents[at].Value); size > importBytes && len(batch) > 0 {
			break
		}
		if batch, err = appendRows(batch, &documents[at]); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(batch, func(row partrows.Row) bool { return row.Check() != nil }) {
		return rows.Import(ctx, nil, staysInPages)
	}
	return rows.Import(ctx, batch, next)
}

func appendRows(rows []partrows.Row, d *Document) ([]partrows.Row, error) {
	page, err := decode(d)
	if err != nil {
		return nil, err
	}
	for _, p := range page.Partitions {
		data, err := entry{Partition: p, Statistics: page.Statistics[statisticsKey(p.Values)]}.encode()
		if err != nil {
			return nil, err
		}
		rows = append(rows, partrows.Row{Values: p.Values, Data: data})
	}
	return rows, nil
}

// edit changes partitions, each atomically. Unless err is set, failed has an error or nil for each.
func (s *PartitionSet) edit(ctx context.Context, which [][]string, change editor) (failed []error, err error) {
	rows, err := s.forWriting(ctx)
	if err != nil {
		return nil, err
	}
	if rows != nil {
		return editRows(ctx, rows, which, change), nil
	}
	written := make([]*entry, len(which))
	inPages := s.editPages(ctx, which, func(i int, old *entry) (_ *entry, err error) {
		written[i], err = change(i, old)
		return written[i], err
	})
	if rows, err = s.forWriting(ctx); err != nil {
		return nil, stream.Wrap(stream.CodeUnknownOutcome, err, "cannot confirm the change of partitions")
	}
	if rows == nil {
		return inPages, nil
	}
	// Rows were enabled during the edit, so the copy may have missed it.
	return editRows(ctx, rows, which, func(i int, old *entry) (*entry, error) {
		if inPages[i] == nil && sameEntry(old, written[i]) {
			return old, nil
		}
		return change(i, old)
	}), nil
}

// sameEntry compares the stored forms, in which empty and absent members are alike.
func sameEntry(a, b *entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	dataA, errA := a.encode()
	dataB, errB := b.encode()
	return errA == nil && errB == nil && bytes.Equal(dataA, dataB)
}
