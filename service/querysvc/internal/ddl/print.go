package ddl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/catalog"
)

// Print returns a CREATE EXTERNAL TABLE statement for t, which Parse reads back.
func Print(t *catalog.Table) string {
	var b strings.Builder
	list := func(heading string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(&b, "%s (\n  %s)", heading, strings.Join(items, ",\n  "))
		}
	}
	clause := func(heading, text string) {
		if text != "" {
			b.WriteString(heading + " " + hiveString(text))
		}
	}
	d := cmp.Or(t.StorageDescriptor, &catalog.StorageDescriptor{})
	fmt.Fprintf(&b, "CREATE EXTERNAL TABLE %s.%s", backquote(t.DatabaseName), backquote(t.Name))
	list("", printColumns(d.Columns))
	clause("\nCOMMENT", cmp.Or(t.Parameters["comment"], t.Description))
	list("\nPARTITIONED BY", printColumns(t.PartitionKeys))
	if s := d.SerdeInfo; s != nil {
		clause("\nROW FORMAT SERDE", s.SerializationLibrary)
		list("\nWITH SERDEPROPERTIES", printProperties(s.Parameters))
	}
	if d.InputFormat != "" && d.OutputFormat != "" {
		clause("\nSTORED AS INPUTFORMAT", d.InputFormat)
		clause("\nOUTPUTFORMAT", d.OutputFormat)
	}
	clause("\nLOCATION", d.Location)
	list("\nTBLPROPERTIES", printProperties(t.Parameters, "EXTERNAL", "comment"))
	return b.String()
}

func printColumns(columns []catalog.Column) (items []string) {
	for _, c := range columns {
		item := backquote(c.Name) + " " + c.Type
		if c.Comment != "" {
			item += " COMMENT " + hiveString(c.Comment)
		}
		items = append(items, item)
	}
	return items
}

func printProperties(properties map[string]string, except ...string) (items []string) {
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if !slices.Contains(except, key) {
			items = append(items, hiveString(key)+"="+hiveString(properties[key]))
		}
	}
	return items
}

func backquote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func hiveString(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\'' || r == '\\':
			b.WriteString(`\` + string(r))
		case unicode.IsControl(r):
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteRune(r)
		}
	}
	return "'" + b.String() + "'"
}
