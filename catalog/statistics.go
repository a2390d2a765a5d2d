package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// maxStatisticsBytes leaves room in a document for the longest history of a table.
const maxStatisticsBytes = 96 << 10

// Statistics holds the column statistics that a query engine has stored, by column name in lower case.
// The catalog does not interpret them.
type Statistics map[string]json.RawMessage

// statisticsKey is the key in content.Statistics of a partition or, without values, of the table.
func statisticsKey(values []string) string { return fmt.Sprintf("%+q", values) }

// with returns a copy of s in which the given columns are replaced or, if nil, deleted.
func (s Statistics) with(set Statistics) Statistics {
	all := Statistics{}
	maps.Copy(all, s)
	maps.Copy(all, set)
	maps.DeleteFunc(all, func(_ string, value json.RawMessage) bool { return value == nil })
	return all
}

func (c *content) setStatistics(values []string, s Statistics) {
	if s == nil {
		return
	}
	if c.Statistics == nil {
		c.Statistics = map[string]Statistics{}
	}
	c.Statistics[statisticsKey(values)] = s
}

// checkStatisticsSize limits all the statistics in one document or row.
func checkStatisticsSize(table string, statistics any) error {
	encoded, err := json.Marshal(statistics)
	if len(encoded) > maxStatisticsBytes {
		return stream.Errorf(stream.CodeLimitExceeded, "Table %s has no room for more column statistics. In Trino, set hive.collect-column-statistics-on-write=false.", table)
	}
	return err
}

// Statistics returns the column statistics of a partition or, if values is nil, of a table.
func (c *Catalog) Statistics(ctx context.Context, of stream.Realm, database, table string, values []string) (Statistics, error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, err
	}
	if values != nil {
		e, err := c.partitionSet(of, database, h).getOne(ctx, values)
		if err != nil || e == nil {
			return nil, cmp.Or(err, noPartition())
		}
		return e.Statistics.with(nil), nil
	}
	found, err := c.read(ctx, place(tables, of, database, table))
	if err != nil || found.Table == nil {
		return nil, cmp.Or(err, noTable(table))
	}
	return found.Statistics[statisticsKey(nil)].with(nil), nil
}

// SetStatistics replaces the statistics of the given columns, of a partition or, if values is nil, of a
// table. A nil entry deletes a column's statistics.
func (c *Catalog) SetStatistics(ctx context.Context, of stream.Realm, database, table string, values []string, set Statistics) error {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return err
	}
	for name, value := range set {
		if _, found := h.latest().columnType(name); !found && value != nil {
			return stream.Errorf(stream.CodeNotFound, "Column %.300s not found.", name)
		}
	}
	if values != nil {
		return c.partitionSet(of, database, h).update(ctx, values, func(e *entry) error {
			e.Statistics = e.Statistics.with(set)
			return checkStatisticsSize(table, e.Statistics)
		})
	}
	return c.change(ctx, place(tables, of, database, table), func(now *content) error {
		if now.Table == nil {
			return noTable(table)
		}
		now.setStatistics(nil, now.Statistics[statisticsKey(nil)].with(set))
		return checkStatisticsSize(table, now.Statistics)
	})
}

func (t *TableInput) columnType(name string) (string, bool) {
	for _, column := range slices.Concat(t.Columns(), t.PartitionKeys) {
		if strings.EqualFold(column.Name, name) {
			return column.Type, true
		}
	}
	return "", false
}

// dropChanged removes the statistics of the columns that an update removes or gives another type.
func (s Statistics) dropChanged(before, after *TableInput) {
	maps.DeleteFunc(s, func(name string, _ json.RawMessage) bool {
		old, _ := before.columnType(name)
		current, found := after.columnType(name)
		return !found || old != current
	})
}
