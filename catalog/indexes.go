package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// PartitionIndex names some partition keys of a table. Indexes are stored and returned but not
// built: partitions are sorted by all their keys, and a scan skips those that it does not need.
type PartitionIndex struct {
	IndexName string
	Keys      []string
}

// PartitionIndexes returns the indexes of a table, and the latest version of the table, which has
// all their keys.
func (c *Catalog) PartitionIndexes(ctx context.Context, of stream.Realm, database, name string) ([]PartitionIndex, Table, error) {
	h, err := c.history(ctx, of, database, name)
	if err != nil {
		return nil, Table{}, err
	}
	return h.Indexes, h.table(database, h.latest()), nil
}

// checkIndexes returns an error unless the indexes have distinct names and use only partition keys.
func checkIndexes(indexes []PartitionIndex, keys []Column) error {
	names := map[string]bool{}
	for _, index := range indexes {
		if names[index.IndexName] {
			return stream.Errorf(stream.CodeInvalidArgument, "Partition index %.300s is given more than once.", index.IndexName)
		}
		names[index.IndexName] = true
		for _, key := range index.Keys {
			if !slices.ContainsFunc(keys, func(c Column) bool { return strings.EqualFold(c.Name, key) }) {
				return stream.Errorf(stream.CodeInvalidArgument, "Partition index %.300s uses %.300s, which must be in the table's PartitionKeys.", index.IndexName, key)
			}
		}
	}
	return nil
}
