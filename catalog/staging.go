package catalog

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// stagingTimeout limits how long a new table's rows exist without its document.
	stagingTimeout = 15 * time.Minute
	// orphanGrace is how long Sweep spares such rows.
	orphanGrace = 3 * stagingTimeout
)

// CreateTableWithPartitions creates a table that no reader or backup sees without its partitions. Of
// partitions with the same values, the first counts.
//
// Until rows are enabled, the table appears first, and remains if a partition is rejected.
func (c *Catalog) CreateTableWithPartitions(ctx context.Context, of stream.Realm, database string, in TableInput, add []Partition) error {
	if len(add) == 0 {
		return c.CreateTable(ctx, of, database, in)
	}
	h, err := c.newTable(ctx, of, database, in, nil)
	if err != nil {
		return err
	}
	enabled, err := c.rowsEnabled(ctx)
	if err != nil {
		return err
	}
	set := c.partitionSet(of, database, h)
	if !enabled { // nothing would remove the pages of a table that never appears
		if err := c.publish(ctx, of, database, h); err != nil {
			return err
		}
		return set.createAll(ctx, add)
	}
	ctx, cancel := context.WithTimeout(ctx, stagingTimeout)
	defer cancel()
	if err = set.createAll(ctx, add); err == nil {
		err = c.AwaitBackup(ctx)
	}
	if err != nil {
		_ = c.dropRows(context.WithoutCancel(ctx), set.id) // Sweep tries again
		return err
	}
	return c.publish(ctx, of, database, h) // the table may exist after an error, so the rows are left to Sweep
}

// createAll adds the partitions that do not exist, and returns the first error.
func (s *PartitionSet) createAll(ctx context.Context, add []Partition) error {
	failed, err := s.create(ctx, add)
	for _, err := range failed {
		if err != nil && stream.CodeOf(err) != stream.CodeInUse {
			return err
		}
	}
	return err
}
