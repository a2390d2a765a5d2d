//go:build real

package spark

import (
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Spark skips row groups and stripes by their statistics, so filters test those too.
func (l *lake) testConversion(t *testing.T) {
	// Hive has no timestamp_ntz, and format conversion does not decode base64.
	flat := slices.DeleteFunc(slices.Clone(primitives), func(c column) bool { return c.name == "ntz" || c.name == "b" })
	columns := slices.Concat(flat, nested)
	l.expect(t, columns)
	described := []object{{"Name": "id", "Type": "bigint"}}
	for _, c := range columns {
		described = append(described, object{"Name": c.name, "Type": c.typ})
	}
	l.call(t, "AWSGlue.CreateDatabase", object{"DatabaseInput": object{"Name": "db"}})
	l.call(t, "AWSGlue.CreateTable", object{"DatabaseName": "db", "TableInput": object{"Name": "t", "StorageDescriptor": object{"Columns": described}}})
	for _, c := range []struct {
		name, format string
		serializer   object
		filter       bool
	}{
		{"parquet", "parquet", object{"ParquetSerDe": object{}}, true},
		{"parquet2", "parquet", object{"ParquetSerDe": object{"WriterVersion": "V2", "Compression": "GZIP", "EnableDictionaryCompression": true}}, false},
		{"orc", "orc", object{"OrcSerDe": object{}}, true},
		{"orc11", "orc", object{"OrcSerDe": object{"FormatVersion": "V0_11", "Compression": "ZLIB"}}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			l.create(t, c.name, "ExtendedS3", object{"BucketARN": "arn:aws:s3:::" + c.name, "DataFormatConversionConfiguration": object{
				"SchemaConfiguration":       object{"DatabaseName": "db", "TableName": "t", "RoleARN": role},
				"InputFormatConfiguration":  object{"Deserializer": object{"OpenXJsonSerDe": object{}}},
				"OutputFormatConfiguration": object{"Serializer": c.serializer},
			}})
			for i, records := range batches(columns) {
				l.put(t, c.name, strings.Join(records, "\n")) // one record, so one object
				testenv.Eventually(t, "the object is delivered", func() bool { return len(l.objects(c.name)) > i })
			}
			l.sql(t, "CREATE TEMPORARY VIEW %s USING %s OPTIONS (path '%s/%[1]s', recursiveFileLookup 'true')", c.name, c.format, l.dir)
			l.same(t, "SELECT * FROM %s", c.name, "sent")
			l.checkVectorized(t, c.name, flat)
			if c.filter {
				for _, column := range flat {
					l.checkFilters(t, c.name, column.filters())
				}
			}
		})
	}
}

// checkVectorized checks the values that Spark's vectorized reader returns from a table.
func (l *lake) checkVectorized(t *testing.T, table string, columns []column) {
	t.Helper()
	// Spark's own file sources return batches only with code generation, which slows the other queries.
	l.sql(t, "SET spark.sql.codegen.wholeStage=true")
	defer l.sql(t, "SET spark.sql.codegen.wholeStage=false")
	query := "SELECT " + namesOf(columns) + " FROM %s"
	if !l.sql(t, query, table).Vectorized {
		t.Errorf("the scan of %s is not vectorized", table)
	}
	l.same(t, query, table, "sent")
}
