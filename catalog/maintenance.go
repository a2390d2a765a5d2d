package catalog

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

const (
	allTables = "catalog/" + tables + "/"
	allPages  = "catalog/" + partitions + "/"
)

// Migrate moves the partitions that are still in documents to rows, if rows are enabled, and deletes
// those documents. It can be interrupted, and can run on several nodes at once.
func (c *Catalog) Migrate(ctx context.Context) error {
	if enabled, err := c.rowsEnabled(ctx); err != nil || !enabled {
		return err
	}
	documents, err := c.cfg.Store.Documents(ctx, allPages)
	if err != nil {
		return err
	}
	prefixes := lists.Map(documents, func(d Document) string {
		prefix, _ := path.Split(d.Name)
		return prefix
	})
	for _, prefix := range slices.Compact(prefixes) {
		err = cmp.Or(err, c.migrateTable(ctx, prefix)) // one table's failure must not hold up the others
	}
	return err
}

func (c *Catalog) migrateTable(ctx context.Context, pagePrefix string) error {
	name, id := path.Split(strings.TrimSuffix(strings.TrimPrefix(pagePrefix, allPages), "/"))
	found, err := c.read(ctx, allTables+strings.TrimSuffix(name, "/"))
	if err != nil {
		return err
	}
	if found.Table != nil && strings.EqualFold(found.Table.ID, id) { // names of documents have it in lower case
		set := PartitionSet{catalog: c, id: found.Table.ID, pagePrefix: pagePrefix}
		if rows, err := set.forWriting(ctx); err != nil || rows == nil {
			return err
		}
		if err := c.cfg.Rows.AwaitBackup(ctx); err != nil { // it could have neither rows nor pages
			return err
		}
	}
	return c.remove(ctx, pagePrefix)
}

// Sweep deletes the rows of tables that no longer exist. They remain after an interrupted deletion, a
// write that raced with one, or the restore of a backup that did.
func (c *Catalog) Sweep(ctx context.Context) error {
	if enabled, err := c.rowsEnabled(ctx); err != nil || !enabled {
		return err
	}
	// A table exists before its rows and its ID is never reused, so the rows must be listed first.
	orphans, err := partrows.IDs(ctx, c.cfg.Rows)
	if err != nil || len(orphans) == 0 {
		return err
	}
	err = c.below(ctx, allTables, func(one *content) {
		if one.Table != nil {
			delete(orphans, one.Table.ID)
		}
	})
	if err != nil {
		return err
	}
	for id := range orphans {
		err = cmp.Or(err, c.dropRows(ctx, id))
	}
	return err
}

func (c *Catalog) dropRows(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	rows, err := c.openRows(ctx, id)
	if err != nil || rows == nil {
		return err
	}
	return rows.Drop(ctx)
}
