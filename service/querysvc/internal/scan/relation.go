package scan

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
)

// constant is a column that has one value for a whole file.
type constant struct {
	partition.Key

	value func(*file) string
}

// constants returns the partition keys, and then the hidden columns that the query mentions.
func (s *scanner) constants() (all []constant) {
	for i, key := range s.keys {
		all = append(all, constant{key, func(f *file) string { return f.folder.Values[i] }})
	}
	hidden := func(name, sqlType string, value func(*file) string) {
		if slices.Contains(s.Columns, name) {
			all = append(all, constant{partition.Key{Name: name, Type: sqlType}, value})
		}
	}
	hidden("$path", "VARCHAR", (*file).String)
	hidden("$file_size", "BIGINT", func(f *file) string { return strconv.FormatInt(f.Size, 10) })
	hidden("$file_modified_time", "TIMESTAMPTZ", func(f *file) string { return f.Modified.UTC().Format("2006-01-02 15:04:05.000Z") })
	hidden("$partition", "VARCHAR", func(f *file) string { return partition.Path(s.Table.PartitionKeys, f.folder.Values) })
	return all
}

// pruneFiles applies the conditions on hidden columns.
func (s *scanner) pruneFiles(ctx context.Context, files []*file) ([]*file, error) {
	constants := s.constants()
	if len(constants) == len(s.keys) {
		return files, nil
	}
	keys := lists.Map(constants, func(c constant) partition.Key { return c.Key })
	return partition.Prune(ctx, s.Session, keys, s.Conjuncts, files, func(f *file, key int) string { return constants[key].value(f) })
}

// relation returns the union of one SELECT for each group of files that DuckDB can read together.
func (s *scanner) relation(ctx context.Context, files []*file) (rel duckdb.Relation, err error) {
	var groups [][]*file
	for _, f := range files {
		if f.layout.Kind == "" {
			continue
		}
		rel.Files = append(rel.Files, f.path)
		s.Session.Alias(f.path, f.String())
		at := slices.IndexFunc(groups, func(g []*file) bool { return g[0].folder.format == f.folder.format && g[0].layout == f.layout })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], f)
	}
	for _, f := range s.deletes {
		rel.Files = append(rel.Files, f.path)
		s.Session.Alias(f.path, f.String())
	}
	if len(groups) == 0 {
		rel.SQL = s.selectNothing()
		return rel, nil
	}
	selects, size := make([]string, len(groups)), 0
	for i, group := range groups {
		if selects[i], err = s.selectFiles(ctx, group); err != nil {
			return duckdb.Relation{}, err
		}
		if size += len(selects[i]); size > maxSQLBytes {
			return duckdb.Relation{}, errTooMuchSQL
		}
	}
	rel.SQL = strings.Join(selects, " UNION ALL ")
	return rel, nil
}

// stored returns the columns whose values come from the files. If a column is also a partition
// key, the key wins, because pruning goes by the key.
func (s *scanner) stored() (columns []partition.Key) {
	constants := s.constants()
	typeSQL := serde.TypeSQL
	if s.iceberg != nil {
		typeSQL = serde.IcebergTypeSQL
	}
	for _, f := range s.fields {
		name := strings.ToLower(f.Name)
		if !slices.ContainsFunc(constants, func(c constant) bool { return c.Name == name }) {
			columns = append(columns, partition.Key{Name: name, Type: typeSQL(f.Type)})
		}
	}
	return columns
}

func (s *scanner) selectNothing() string {
	list := lists.Map(s.stored(), func(c partition.Key) string { return typed("NULL", c) })
	for _, c := range s.constants() {
		list = append(list, typed("NULL", c.Key))
	}
	return "SELECT " + strings.Join(list, ", ") + " WHERE false"
}

func (s *scanner) selectFiles(ctx context.Context, files []*file) (string, error) {
	fields := s.neededFields(files[0].layout)
	rows, err := files[0].folder.format.Select(fields, serde.Source{
		Layout:    files[0].layout,
		Files:     partition.List(lists.Map(files, func(f *file) string { return f.path })),
		Lenient:   s.Lenient || strings.EqualFold(s.Table.Parameters[lenientProperty], "true"),
		FoldsKeys: !isVersion1(s.Session),
		Zoned:     s.zoned(ctx, files),
	})
	if err != nil {
		return "", invalid("%v", err)
	}
	var list []string
	for _, c := range s.stored() {
		if s.needs(c.Name) {
			list = append(list, duckdb.Identifier(c.Name))
		} else {
			list = append(list, typed("NULL", c)) // so that errors can still suggest the name
		}
	}
	for _, c := range s.constants() {
		list = append(list, typed(byFile(lists.Map(files, c.value), 0), c.Key))
	}
	return "SELECT " + strings.Join(list, ", ") + " FROM (" + rows + ")" + s.withoutDeleted(files), nil
}

func (s *scanner) needs(column string) bool {
	return slices.Contains(s.Columns, duckdb.AnyColumn) || slices.Contains(s.Columns, column)
}

// neededFields returns the fields to declare to the reader, at least one. DuckDB 2 parses each
// declared type again for every text file, which takes longer than reading a small file.
func (s *scanner) neededFields(layout serde.Layout) []hive.Field {
	if layout.Kind == serde.CSV || layout.Kind == serde.Regex { // their fields are found by position
		return s.fields
	}
	needed := slices.DeleteFunc(slices.Clone(s.fields), func(f hive.Field) bool { return !s.needs(strings.ToLower(f.Name)) })
	if len(needed) == 0 {
		return s.fields[:1]
	}
	return needed
}

// byFile returns an expression for the value of a row's file, given the values of the files that
// follow the first skipped ones. DuckDB copies a constant list for every batch of rows, so one long
// list would take time quadratic in the number of files. A binary search keeps the lists short.
func byFile(values []string, skipped int) string {
	const longestList = 128
	if len(values) <= longestList {
		return fmt.Sprintf("%s[%s - %d]", partition.List(values), serde.FileNumber, skipped)
	}
	half := len(values) / 2
	return fmt.Sprintf("CASE WHEN %s <= %d THEN %s ELSE %s END", serde.FileNumber, skipped+half, byFile(values[:half], skipped), byFile(values[half:], skipped+half))
}

func isVersion1(s *duckdb.Session) bool {
	return strings.HasPrefix(strings.TrimPrefix(s.Program().Version, "v"), "1.")
}

// zonedProbeBytes is the amount of Parquet from which a look at the schema saves more time than it takes.
const zonedProbeBytes = 4 << 20

// zoned returns the timestamp columns that the last Parquet file stores with a zone, as delivery
// does. The result only selects the faster of two equivalent conversions, so errors are left to the query.
func (s *scanner) zoned(ctx context.Context, files []*file) map[string]bool {
	last := files[len(files)-1]
	if last.layout.Kind != serde.Parquet || s.iceberg != nil || totalSize(files) < zonedProbeBytes || !slices.ContainsFunc(s.fields, func(f hive.Field) bool {
		return f.Type.Kind == hive.Timestamp && slices.Contains(s.Columns, strings.ToLower(f.Name))
	}) {
		return nil
	}
	sql := "SELECT * FROM read_parquet(" + duckdb.Literal(last.path) + ", hive_partitioning = false)"
	columns, _ := s.Session.Describe(ctx, duckdb.Relation{SQL: sql, Files: []string{last.path}})
	zoned := map[string]bool{}
	for _, c := range columns {
		zoned[strings.ToLower(c.Name)] = c.Type == "TIMESTAMP WITH TIME ZONE"
	}
	return zoned
}
