package scan

import (
	"context"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
)

var stringLiteral = regexp.MustCompile(`^(CAST\()?'([^']|'')*'( AS VARCHAR\))?$`)

// boundsFilter returns a test of whether a file's column bounds allow rows for the query. It treats the lower and
// the upper bound as two partition keys: a file can have x > 5 only if its upper bound is > 5.
func (s *scanner) boundsFilter(ctx context.Context) (func(*icebergmeta.File) bool, error) {
	var columns []hive.Field
	var keys []partition.Key
	var conjuncts []duckdb.Conjunct
	for _, c := range s.Conjuncts {
		at := slices.IndexFunc(s.fields, func(f hive.Field) bool { return c.Op != "" && strings.ToLower(f.Name) == c.Columns[0] })
		if at < 0 {
			continue
		}
		column := s.fields[at]
		// Text that is compared as a number or date has another order than its bounds.
		if column.Type.Kind == hive.String && (c.AsDate || slices.ContainsFunc(c.Values, func(v string) bool { return !stringLiteral.MatchString(v) })) {
			continue
		}
		columns = append(columns, column)
		for _, side := range []string{"<", ">"} {
			key, implied := partition.Key{Name: strconv.Itoa(len(keys)), Type: serde.TypeSQL(column.Type)}, c
			if keys, implied.Columns = append(keys, key), []string{key.Name}; c.Op == "=" {
				implied.Op = side + "="
			}
			if strings.HasPrefix(implied.Op, side) {
				conjuncts = append(conjuncts, implied)
			}
		}
	}
	within, err := partition.Bound(ctx, s.Session, keys, conjuncts)
	return func(f *icebergmeta.File) bool {
		values := make([]string, 0, len(keys))
		for _, c := range columns {
			lower, upper := f.Bounds(c.ID)
			if lower == nil || upper == nil {
				return true
			}
			values = append(values, boundText(c.Type, lower), boundText(c.Type, upper))
		}
		return within.Skip(values, nil) == nil
	}, err
}

// boundText returns a serialized bound as a partition value. "" rules out no number or time.
func boundText(t *hive.Type, bound []byte) string {
	var n int64
	switch {
	case t.Kind == hive.String:
		return string(bound)
	case len(bound) == 4:
		n = int64(int32(binary.LittleEndian.Uint32(bound)))
	case len(bound) == 8:
		n = int64(binary.LittleEndian.Uint64(bound))
	default:
		return ""
	}
	switch t.Kind {
	case hive.Int, hive.BigInt:
		return strconv.FormatInt(n, 10)
	case hive.Date:
		return time.Unix(n*24*60*60, 0).UTC().Format(time.DateOnly)
	case hive.Timestamp:
		return time.UnixMicro(n).UTC().Format(time.DateOnly) // times are compared by whole days
	}
	return ""
}
