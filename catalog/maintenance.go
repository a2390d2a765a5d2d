package catalog

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"time"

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
		set := PartitionSet{catalog: c, id: rowsID(allTables+name, found.Table), pagePrefix: pagePrefix}
		rows, err := set.forWriting(ctx)
		if err != nil || rows == nil {
			return err
		}
		// "recover --unsafe" may keep any one replica, which needs the pages unless it has the rows.
		partition, revision := rows.LastImport()
		if err := c.cfg.Rows.CheckReplicated(ctx, partition, revision); err != nil {
			return err
		}
		if err := c.cfg.Rows.AwaitBackup(ctx); err != nil { // it could have neither rows nor pages
			return err
		}
	}
	return c.remove(ctx, pagePrefix)
}

// Sweep deletes the rows of tables that no longer exist. They remain after an interrupted deletion, a
// write that raced with one, or the restore of a backup that did. A table that is being created has rows
// too, so Sweep deletes only those that an earlier call found at least orphanGrace ago.
func (c *Catalog) Sweep(ctx context.Context) error {
	if enabled, err := c.rowsEnabled(ctx); err != nil || !enabled {
		return err
	}
	c.sweeping.Lock()
	defer c.sweeping.Unlock()
	ids, err := partrows.IDs(ctx, c.cfg.Rows)
	if err != nil || len(ids) == 0 {
		return err
	}
	now, exists := c.cfg.Now(), map[string]bool{}
	err = c.below(ctx, allTables, func(one *content) {
		if one.Table != nil {
			exists[one.Table.ID] = true
		}
	})
	if err != nil {
		return err
	}
	orphans := map[partrows.ID]time.Time{}
	for _, id := range ids {
		if exists[id.Table] {
			continue
		}
		orphans[id] = cmp.Or(c.orphans[id], now)
		if now.Sub(orphans[id]) >= orphanGrace {
			err = cmp.Or(err, c.dropRows(ctx, id))
		}
	}
	c.orphans = orphans
	return err
}

func (c *Catalog) dropRows(ctx context.Context, id partrows.ID) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	rows, err := c.openRows(ctx, id)
	if err != nil || rows == nil {
		return err
	}
	return rows.Drop(ctx)
}
