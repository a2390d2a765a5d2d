package catalog

import (
	"github.com/runnel-io/runnel/catalog/internal/partfilter"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

// Filter reports whether a partition with these values is wanted.
type Filter func(values []string) bool

// ParseFilter parses an expression over partition keys. It supports comparisons of a key with a value, IN,
// BETWEEN, LIKE and IS NULL, combined with AND, OR, NOT and parentheses. Numeric keys are compared as numbers.
//
//	year = '2026' AND month IN (11, 12)
func ParseFilter(expression string, keys []Column) (Filter, error) {
	q, err := ParseQuery(expression, keys)
	return q.Filter, err
}

// ParseQuery returns a query for the partitions that satisfy an expression; see ParseFilter.
func ParseQuery(expression string, keys []Column) (PartitionQuery, error) {
	typed := lists.Map(keys, func(c Column) partfilter.Key { return partfilter.Key{Name: c.Name, Type: c.Type} })
	filter, within, err := partfilter.Parse(expression, typed)
	return PartitionQuery{Filter: filter, Within: within}, err
}
