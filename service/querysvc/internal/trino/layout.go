package trino

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/gateway"
)

// layout is the WITH clause of CREATE TABLE AS or UNLOAD.
type layout struct {
	connector             gateway.Connector
	location, compression string
	properties            []string // for Trino, as name = value
}

var (
	synonyms = map[string]string{
		"external_location": "location", "write_compression": "compression", "parquet_compression": "compression", "orc_compression": "compression",
	}
	// sharedProperties mean the same in Athena and in Trino.
	sharedProperties = map[gateway.Connector][]string{
		gateway.Hive:    {"partitioned_by", "bucketed_by", "bucket_count"},
		gateway.Iceberg: {"partitioning"},
	}
	formats = map[gateway.Connector][]string{
		gateway.Hive:    {"PARQUET", "ORC", "AVRO", "JSON", "TEXTFILE"},
		gateway.Iceberg: {"PARQUET", "ORC", "AVRO"},
	}
)

func parseLayout(assignments []*syntax.Assignment) (*layout, error) {
	given := map[string]syntax.Expr{}
	for _, a := range assignments {
		name := cmp.Or(synonyms[a.Name.Lower()], a.Name.Lower())
		if given[name] != nil || constant(a.Value) == "" {
			return nil, invalid("the property %.100s must be given once, as a constant", a.Name.Value)
		}
		given[name] = a.Value
	}
	take := func(name string) string {
		l, ok := given[name].(*syntax.Literal)
		if !ok {
			return ""
		}
		delete(given, name)
		return l.Value
	}
	l := &layout{connector: gateway.Connector(strings.ToLower(cmp.Or(take("table_type"), "hive"))), location: take("location"), compression: take("compression")}
	format := strings.ToUpper(cmp.Or(take("format"), "parquet"))
	switch external := take("is_external"); {
	case formats[l.connector] == nil:
		return nil, invalid("the table type %.50s is not supported; use HIVE or ICEBERG", l.connector)
	case !slices.Contains(formats[l.connector], format):
		return nil, invalid("the format %.50s is not supported; use one of %s", format, strings.Join(formats[l.connector], ", "))
	case external != "" && strings.EqualFold(external, "true") != (l.connector == gateway.Hive):
		return nil, invalid("is_external must be true for a Hive table, and false for an Iceberg table")
	}
	l.properties = []string{"format = " + trinoclient.Literal(format)}
	if delimiter := strings.ReplaceAll(take("field_delimiter"), `\t`, "\t"); delimiter != "" {
		l.properties = append(l.properties, "textfile_field_separator = "+trinoclient.Literal(delimiter))
	}
	iceberg := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if value, ok := given[name].(*syntax.Literal); ok && l.connector == gateway.Iceberg {
			iceberg[name] = value.Value
			continue
		}
		if !slices.Contains(sharedProperties[l.connector], name) {
			return nil, invalid("the property %.100s is not supported for the table type %s, or has the wrong type", name, strings.ToUpper(string(l.connector)))
		}
		l.properties = append(l.properties, name+" = "+constant(given[name]))
	}
	iceberg, err := ddl.IcebergProperties(iceberg)
	l.properties = append(l.properties, icebergAssignments(iceberg)...)
	return l, err
}

// constant returns the SQL of a literal or an array of literals, or "".
func constant(e syntax.Expr) string {
	switch e := e.(type) {
	case *syntax.Literal:
		if e.Kind == syntax.IntegerLiteral {
			return e.Value
		}
		return trinoclient.Literal(e.Value)
	case *syntax.Array:
		items := make([]string, len(e.Items))
		for i, item := range e.Items {
			if items[i] = constant(item); items[i] == "" {
				return ""
			}
		}
		return "ARRAY[" + strings.Join(items, ", ") + "]"
	}
	return ""
}

func (l *layout) sql(folder lake.Location) string {
	location := "external_location = " + trinoclient.Literal(folder.String())
	if l.connector == gateway.Iceberg {
		location = "location = " + trinoclient.Literal(strings.TrimSuffix(folder.String(), "/"))
	}
	return location + ", " + strings.Join(l.properties, ", ")
}
