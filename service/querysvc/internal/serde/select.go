package serde

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// FileNumber is the column that holds the position of a row's file in Source.Files, from 1.
const FileNumber = `"$file_number"`

const (
	fileNumber = "CAST(file_index AS BIGINT) + 1 AS " + FileNumber
	// fileName is the column from which errors take the file's name.
	fileName = `"$file"`
	// maxSQLBytes limits what a table's definition may expand to.
	maxSQLBytes = 8 << 20
	// maxLambdas limits the nesting of lambdas, each level of which doubles DuckDB's planning time.
	maxLambdas = 10
)

// Layout is what files must have in common for one call of a DuckDB reader.
type Layout struct {
	Kind         Kind
	Compression  textprep.Container
	Array        bool // a JSON file is one array of records
	Lines        bool // a JSON file seems to have one record on each line
	Standardized bool // a CSV file is the output of Dialect.Standardize, or text that of Dialect.QuoteLines
	// PlainNumbers says that in a JSON file all values of NumericKeys fit their types without a conversion.
	PlainNumbers bool
	// Fractional has the integer columns that a Parquet file stores with fractions, each between NUL bytes.
	Fractional string
	Quoted     bool   // a CSV file has quoted fields; it is set only with Format.GuessQuoting
	ByID       *Match // of a file of an Iceberg table
}

// Source is a set of files with the same layout.
type Source struct {
	Layout

	Files     string          // an SQL list of paths
	Lenient   bool            // use the lenient reader
	FoldsKeys bool            // DuckDB's read_json has the option case_insensitive_keys
	Zoned     map[string]bool // the lower-case names of Parquet timestamps that are likely to have a zone
}

// Select returns a SELECT of the columns, with lower-case names, and of FileNumber.
func (f *Format) Select(columns []hive.Field, from Source) (string, error) {
	if from.ByID != nil {
		return from.ByID.sql(from.Files), nil
	}
	b := &builder{Format: f, from: from}
	b.from.Lenient = from.Lenient || f.nullIfInvalid
	var sql string
	switch from.Kind {
	case Regex:
		sql = b.regex(columns)
	case Parquet, ORC: // ORC files have been converted
		sql = b.parquet(columns)
	case CSV:
		sql = b.csv(columns)
	default:
		sql = b.json(columns)
	}
	return sql, b.err
}

// builder writes the SQL for one Source.
type builder struct {
	*Format

	from      Source
	column    string // the one that is being converted, for errors
	lambdas   int    // around the expression that is being written
	variables int
	size      int
	err       error
}

// spend counts SQL text that is repeated for each field, and returns it unless there is too much.
func (b *builder) spend(sql string) string {
	if b.size += len(sql); b.size > maxSQLBytes {
		b.err = fmt.Errorf("the columns and properties expand to more than %d MiB of SQL", maxSQLBytes>>20)
		return ""
	}
	return sql
}

// selectList returns the start of a SELECT of each column's value.
func (b *builder) selectList(columns []hive.Field, value func(i int, c hive.Field) string) string {
	return "SELECT " + join(columns, func(i int, c hive.Field) string {
		b.column = strings.ToLower(c.Name)
		return value(i, c) + " AS " + duckdb.Identifier(b.column)
	}) + ", "
}

// textArguments returns the arguments that all readers of text take.
func (b *builder) textArguments() string {
	return fmt.Sprintf("%s, hive_partitioning = false, filename = '$file', compression = '%s'", b.from.Files, b.from.Compression)
}

// each applies body to the elements of a list.
func (b *builder) each(list string, body func(element string) string) string {
	b.variables++
	b.lambdas++
	defer func() { b.lambdas-- }()
	v := fmt.Sprintf(`"$%d"`, b.variables)
	return fmt.Sprintf("list_transform(%s, lambda %s: %s)", list, v, body(v))
}

// let evaluates a value once, however often body uses it. Otherwise both the SQL and the work
// would grow exponentially with the depth of a type.
func (b *builder) let(value string, body func(v string) string) string {
	return b.each("["+value+"]", body) + "[1]"
}

func packStruct(fields []hive.Field, value func(i int, f hive.Field) string) string {
	return "struct_pack(" + join(fields, func(i int, f hive.Field) string {
		return duckdb.Identifier(f.Name) + " := " + value(i, f)
	}) + ")"
}

// parquet matches columns and fields by name in any letter case, and gives NULL for those that a
// file lacks. Unlike union_by_name, a schema does not make DuckDB open every file before the query.
func (b *builder) parquet(columns []hive.Field) string {
	var schema []string
	list := b.selectList(columns, func(i int, c hive.Field) string {
		stored, value := TypeSQL(c.Type), fmt.Sprintf("c%d", i)
		if c.Type.Kind == hive.Timestamp && b.from.Zoned[b.column] {
			stored, value = "TIMESTAMPTZ", inUTC(value)
		}
		if strings.Contains(b.from.Fractional, "\x00"+b.column+"\x00") { // a cast would round
			stored, value = "VARCHAR", b.checked(c.Type, value, fmt.Sprintf(wholeNumberSQL, value, TypeSQL(c.Type)))
		}
		schema = append(schema, fmt.Sprintf("%s: {name: 'c%d', type: %s, default_value: NULL}", duckdb.Literal(c.Name), i, duckdb.Literal(stored)))
		return truncated(c.Type, value)
	})
	options := "hive_partitioning = false"
	if b.from.Fractional != "" {
		options += ", filename = '$file'"
	}
	return list + fmt.Sprintf("%s FROM read_parquet(%s, %s, schema = MAP {%s})", fileNumber, b.from.Files, options, strings.Join(schema, ", "))
}

// inUTC drops a timestamp's zone. It is several times faster than a cast, which uses a calendar.
func inUTC(zoned string) string { return "make_timestamp(epoch_us(" + zoned + "))" }
