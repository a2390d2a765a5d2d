package trino

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
)

// matchColumns says whether a table's files are read by name or by position, which Trino sets for a whole statement.
func (r *run) matchColumns(t *catalog.Table, in string) error {
	library := cmp.Or(t.StorageDescriptor.SerdeInfo, &catalog.SerDeInfo{}).SerializationLibrary
	for format, byDefault := range map[string]string{"orc": "true", "parquet": "false"} {
		if !strings.Contains(library, "."+format+".") {
			continue
		}
		property, setting := format+".column.index.access", in+"."+format+"_use_column_names"
		byName := fmt.Sprint(strings.EqualFold(cmp.Or(serde.Properties(&t.TableInput, t.StorageDescriptor)[property], byDefault), "false"))
		if cmp.Or(r.settings[setting], byName) != byName {
			return invalid("Trino cannot read tables that differ in the property %s in one statement", property)
		}
		r.settings[setting] = byName
	}
	return nil
}

// typedColumns returns select items for a Hive table if Trino reads some of its columns as text, or else nil.
func (r *run) typedColumns(name ddl.Name, t *catalog.Table) ([]string, error) {
	values := map[string]string{} // by column
	if err := cmp.Or(typeCSV(t, values), r.projectDates(name, t, values)); err != nil || len(values) == 0 {
		return nil, err
	}
	return lists.Map(slices.Concat(t.Columns(), t.PartitionKeys), func(c catalog.Column) string {
		column := trinoclient.Identifier(strings.ToLower(c.Name))
		return cmp.Or(values[c.Name], column) + " AS " + column
	}), nil
}

// projectDates turns date projections into lists of folder names. Trino's own lack months, years, and
// typed keys whose folders are not in ISO format.
func (r *run) projectDates(name ddl.Name, t *catalog.Table, values map[string]string) error {
	if !partition.Projected(&t.TableInput) || name == r.changed { // INSERT needs the declared types
		return nil
	}
	for _, key := range t.PartitionKeys {
		folders, pattern, err := partition.DateFolders(&t.TableInput, strings.ToLower(key.Name), r.began)
		if err != nil {
			return err
		} else if pattern == "" {
			continue
		}
		if err := r.session.Enumerate(name, strings.ToLower(key.Name), folders); err != nil {
			return err
		}
		value, kind := trinoclient.Identifier(key.Name), trinoType(key.Type)
		if kind == typeNames[hive.Date] || kind == typeNames[hive.Timestamp] {
			value = "parse_datetime(" + value + ", " + trinoclient.Literal(strings.ReplaceAll(pattern, "uu", "yy")) + ")"
		}
		if kind != "varchar" {
			values[key.Name] = "CAST(" + value + " AS " + kind + ")"
		}
	}
	return nil
}

// typeCSV gives the columns of an OpenCSVSerde table their types.
func typeCSV(t *catalog.Table, values map[string]string) error {
	properties := serde.Properties(&t.TableInput, t.StorageDescriptor)
	library := cmp.Or(t.StorageDescriptor.SerdeInfo, &catalog.SerDeInfo{}).SerializationLibrary
	if library != ddl.CSVSerDe && (library != "" || !strings.EqualFold(properties["classification"], "csv")) {
		return nil
	}
	cast := "CAST"
	if strings.EqualFold(properties["use.null.for.invalid.data"], "true") {
		cast = "TRY_CAST"
	}
	for _, c := range t.Columns() {
		if kind := trinoType(c.Type); !strings.HasPrefix(kind, "varchar") {
			values[c.Name] = fmt.Sprintf(cmp.Or(csvValues[kind], "%[1]s(nullif(%[2]s, '') AS %[3]s)"), cast, trinoclient.Identifier(c.Name), kind)
		} else if strings.EqualFold(properties["runnel.csv.nulls"], "true") {
			return invalid("Trino cannot tell NULL from empty text in the CSV table %s; use the default engine, or set its property runnel.csv.nulls to false", t.Name)
		}
	}
	return nil
}

// csvValues read the types for which a cast is not enough. Athena has days and milliseconds since 1970 there.
var csvValues = map[string]string{
	"varbinary": "from_base64(%[2]s)",
	"date":      "coalesce(date_add('day', TRY_CAST(%[2]s AS smallint), DATE '1970-01-01'), %[1]s(nullif(%[2]s, '') AS date))",
	"timestamp(3)": "coalesce(CAST(from_unixtime_nanos(if(length(%[2]s) IN (12, 13), TRY_CAST(%[2]s AS bigint)) * 1000000) AS timestamp), " +
		`CAST(%[1]s(nullif(regexp_replace(%[2]s, '(?<=\d)T', ' '), '') AS timestamp with time zone) AT TIME ZONE 'UTC' AS timestamp))`,
}

// trinoType returns Trino's spelling of a Hive type, or varchar if it is none.
func trinoType(text string) string {
	t, err := hive.Parse(text)
	if err != nil {
		return "varchar"
	}
	return spell(t)
}

func spell(t *hive.Type) string {
	switch t.Kind {
	case hive.Array:
		return "array(" + spell(t.Element) + ")"
	case hive.Map:
		return "map(" + spell(t.Key) + ", " + spell(t.Element) + ")"
	case hive.Struct:
		return "row(" + strings.Join(lists.Map(t.Fields, func(f hive.Field) string { return trinoclient.Identifier(f.Name) + " " + spell(f.Type) }), ", ") + ")"
	case hive.Decimal:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	case hive.Char, hive.Varchar:
		return fmt.Sprintf("%s(%d)", typeNames[t.Kind], t.Length)
	}
	return typeNames[t.Kind]
}

var typeNames = [...]string{
	hive.Boolean: "boolean", hive.TinyInt: "tinyint", hive.SmallInt: "smallint", hive.Int: "integer", hive.BigInt: "bigint",
	hive.Float: "real", hive.Double: "double", hive.String: "varchar", hive.Char: "char", hive.Varchar: "varchar",
	hive.Binary: "varbinary", hive.Date: "date", hive.Timestamp: "timestamp(3)",
}
