//go:build real

package spark

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Spark creates each table and a twin. The node appends to the table, and Spark inserts the same
// batches into the twin, so Iceberg's Java library shows what the metadata must be.
func (l *lake) testIceberg(t *testing.T) {
	columns := slices.Concat(primitives, nested)
	l.expect(t, columns)
	l.sql(t, "CREATE NAMESPACE lake.db")
	for _, c := range []struct {
		name, partitions, properties string
		maintain                     bool
	}{
		{name: "plain", maintain: true},
		{name: "identity", partitions: "ok, i, l, f, d, price, tax, huge, s, b, dt, ts, ntz, st.x"},
		{name: "bucket", partitions: "bucket(3, i), bucket(4, l), bucket(5, price), bucket(6, huge), bucket(7, s), bucket(8, b), bucket(9, dt), bucket(10, ts), bucket(11, ntz)"},
		{name: "truncate", partitions: "truncate(16, i), truncate(16, l), truncate(100, price), truncate(100, tax), truncate(10, huge), truncate(2, s), truncate(1, b)"},
		{name: "coarse", partitions: "years(dt), months(ts), years(ntz)", properties: "'write.parquet.compression-codec'='snappy'"},
		{name: "fine", partitions: "months(dt), hours(ts), days(ntz)", properties: "'write.parquet.compression-codec'='gzip'"},
		{name: "decimals", partitions: "truncate(100, price), tax, days(dt)", maintain: true},
		{name: "modes", properties: "'write.metadata.metrics.default'='counts', 'write.metadata.metrics.column.s'='full', " +
			"'write.metadata.metrics.column.b'='truncate(1)', 'write.metadata.metrics.column.st.x'='none'"},
		{name: "inferred", properties: "'write.metadata.metrics.max-inferred-column-defaults'='16'"},
	} {
		t.Run(c.name, func(t *testing.T) {
			table, definition := "lake.db."+c.name, "("+schemaOf(columns)+") USING iceberg"
			twin := table + "_twin"
			if c.partitions != "" {
				definition += " PARTITIONED BY (" + c.partitions + ")"
			}
			if c.properties != "" {
				definition += " TBLPROPERTIES (" + c.properties + ")"
			}
			l.sql(t, "CREATE TABLE %s %s", table, definition)
			l.sql(t, "CREATE TABLE %s %s", twin, definition)
			l.createIceberg(t, c.name)
			for _, records := range batches(columns) {
				l.appendTo(t, c.name, records...)
			}
			values := "*"
			if strings.Contains(c.partitions, "st.x") {
				// Iceberg fills in st.x from the partition, so it reads a null st as a struct of nulls.
				// The twin shows that it does so with its own files too.
				values = "* EXCEPT (st), st.*"
			}
			l.same(t, "SELECT "+values+" FROM %s", table, "sent")
			l.checkVectorized(t, table, primitives)

			var earlier []string
			for _, row := range l.sql(t, "SELECT date_format(committed_at, 'yyyyMMddHHmmssSSS'), snapshot_id FROM %s.snapshots", table).Rows {
				_, snapshot, _ := strings.Cut(row, "|")
				ids := l.sql(t, "SELECT id FROM %s VERSION AS OF %s", table, snapshot).Rows
				added := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(earlier, id) })
				l.sql(t, "INSERT INTO %s SELECT * FROM sent WHERE id IN (%s)", twin, strings.Join(added, ","))
				earlier = ids
			}
			l.same(t, "SELECT * FROM %s", table, twin)
			metrics := "record_count, value_counts, null_value_counts, nan_value_counts, lower_bounds, upper_bounds"
			if c.partitions != "" {
				metrics += ", partition"
			}
			l.same(t, "SELECT "+metrics+" FROM %s.files", table, twin)
			l.same(t, "SELECT added_data_files_count, partition_summaries FROM %s.manifests", table, twin)

			files, partitioned := l.sql(t, "SELECT id FROM %s", table).Files, regexp.MustCompile(`\w+`).FindAllString(c.partitions, -1)
			for _, column := range primitives {
				if c.name != "plain" && !slices.Contains(partitioned, column.name) {
					continue
				}
				filters := column.filters()
				if fewest := l.checkFilters(t, table, withoutNaN(column, filters)); fewest < 1 || fewest >= files {
					t.Errorf("the best filter on %s selects %d of %d files", column.name, fewest, files)
				}
			}
			l.checkFilters(t, table, []string{"st.x = 4", "st.x IS NULL", "st.y.z > 'a'"})
			if c.maintain {
				l.checkMaintenance(t, c.name)
			}
		})
	}
}

// withoutNaN excludes NaN from ">=" filters. Spark orders NaN above all numbers, but Iceberg's
// bounds leave it out, whichever program wrote them.
func withoutNaN(c column, filters []string) []string {
	for i, filter := range filters {
		if c.floating() && strings.Contains(filter, ">=") {
			filters[i] += " AND NOT isnan(" + c.name + ")"
		}
	}
	return filters
}

func (l *lake) createIceberg(t *testing.T, name string) {
	t.Helper()
	l.create(t, name, "Iceberg", object{
		"CatalogConfiguration": object{}, "AppendOnly": true, "S3Configuration": object{"RoleARN": role, "BucketARN": "arn:aws:s3:::failed"},
		"DestinationTableConfigurationList": []object{{"DestinationDatabaseName": "db", "DestinationTableName": name}},
	})
}

// appendTo puts records and waits until the table's snapshots have them.
func (l *lake) appendTo(t *testing.T, name string, records ...string) {
	t.Helper()
	total := func() (n int) {
		for _, row := range l.sql(t, "SELECT summary['added-records'] FROM lake.db.%s.snapshots WHERE operation = 'append'", name).Rows {
			added, _ := strconv.Atoi(row)
			n += added
		}
		return n
	}
	want := total() + len(records)
	l.put(t, name, records...)
	testenv.Within(t, 3*time.Minute, "the table has the records", func() error {
		if got := total(); got != want {
			return fmt.Errorf("it has %v of %v", got, want)
		}
		return nil
	})
}

// checkMaintenance alternates Spark's changes to a table with appends by the node.
func (l *lake) checkMaintenance(t *testing.T, name string) {
	table := "lake.db." + name
	for metadata := range strings.FieldsSeq("history metadata_log_entries snapshots refs entries files data_files manifests partitions all_data_files all_files all_entries all_manifests") {
		if len(l.sql(t, "SELECT * FROM %s.%s", table, metadata).Rows) == 0 {
			t.Errorf("the metadata table %s is empty", metadata)
		}
	}
	for metadata := range strings.FieldsSeq("delete_files all_delete_files position_deletes") {
		if rows := l.sql(t, "SELECT * FROM %s.%s", table, metadata).Rows; len(rows) > 0 {
			t.Errorf("the metadata table %s has %q", metadata, rows)
		}
	}
	// Spark answers this from the manifests alone.
	l.same(t, "SELECT count(*), count(s), min(i), max(l), min(huge), max(price), min(dt), max(ts) FROM %s", table, "sent")

	var appended []string
	for i, change := range []string{
		"CALL lake.system.rewrite_manifests('%s')",
		"CALL lake.system.rewrite_data_files(table => '%s', options => map('rewrite-all', 'true'))",
		"CALL lake.system.expire_snapshots(table => '%s', older_than => TIMESTAMP '2999-01-01 00:00:00')",
		"ALTER TABLE %s ALTER COLUMN i TYPE bigint",
		"ALTER TABLE %s ADD PARTITION FIELD bucket(2, id)",
		"ALTER TABLE %s SET TBLPROPERTIES ('write.delete.mode'='merge-on-read')",
	} {
		if rows := l.sql(t, change, table).Rows; strings.HasPrefix(change, "CALL") && strings.HasPrefix(rows[0], "0|") {
			t.Errorf("%s changed nothing: %s", change, rows[0])
		}
		id := strconv.Itoa(100 + 2*i)
		l.appendTo(t, name, fmt.Sprintf(`{"id":%s,"s":"new","price":1,"tax":2}`, id))
		appended = append(appended, id)
		l.same(t, "SELECT * FROM %s WHERE id < 100", table, "sent")
	}
	l.sql(t, "DELETE FROM %s WHERE id = 1", table)
	l.appendTo(t, name, `{"id":1,"s":"new"}`) // the earlier delete must not apply to this row
	if got := l.sql(t, "SELECT id FROM %s WHERE s = 'new' OR id = 1", table).Rows; !slices.Equal(got, append([]string{"1"}, appended...)) {
		t.Errorf("the appended rows are %v, want 1 and %v", got, appended)
	}
	l.sql(t, "SELECT * FROM %s.all_manifests", table)
}
