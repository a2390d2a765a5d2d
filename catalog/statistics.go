package catalog

import (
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

// statisticsDocument returns the name of the document that holds a table or partition with its statistics.
func statisticsDocument(of stream.Realm, database, table string, h *history, values []string) string {
	if values == nil {
		return place(tables, of, database, table)
	}
	return place(partitions, of, database, table, h.ID, page(values))
}

func (c *content) statistics(table string, values []string) (Statistics, error) {
	if values == nil && c.Table == nil {
		return nil, noTable(table)
	}
	if _, found := find(c.Partitions, values); values != nil && !found {
		return nil, noPartition()
	}
	all := Statistics{}
	maps.Copy(all, c.Statistics[statisticsKey(values)])
	return all, nil
}

// Statistics returns the column statistics of a partition or, if values is nil, of a table.
func (c *Catalog) Statistics(ctx context.Context, of stream.Realm, database, table string, values []string) (Statistics, error) {
	h, err := c.history(ctx, of, database, table)
	if err != nil {
		return nil, err
	}
	found, err := c.read(ctx, statisticsDocument(of, database, table, h, values))
	if err != nil {
		return nil, err
	}
	return found.statistics(table, values)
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
	return c.change(ctx, statisticsDocument(of, database, table, h, values), func(now *content) error {
		all, err := now.statistics(table, values)
		if err != nil {
			return err
		}
		maps.Copy(all, set)
		maps.DeleteFunc(all, func(_ string, value json.RawMessage) bool { return value == nil })
		if now.Statistics == nil {
			now.Statistics = map[string]Statistics{}
		}
		now.Statistics[statisticsKey(values)] = all
		encoded, err := json.Marshal(now.Statistics)
		if len(encoded) > maxStatisticsBytes {
			return stream.Errorf(stream.CodeLimitExceeded, "Table %s has no room for more column statistics. In Trino, set hive.collect-column-statistics-on-write=false.", table)
		}
		return err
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
